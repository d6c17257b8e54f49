import assert from 'node:assert/strict';
import { test } from 'node:test';

import { bytesOfQuantity, quantityOfBytes } from './quantity.ts';

test('bytesOfQuantity() reads each notation exactly, and rounds up', () => {
  const sizes = {
    '0': 0,
    '10Gi': 10 * 2 ** 30,
    '1.1G': 1_100_000_000,
    '+.5Ki': 512,
    '2k': 2000,
    '12e6': 12_000_000,
    '1E3': 1000,
    '1181116006400m': 1_181_116_007,
    '1n': 1,
  };
  for (const [text, bytes] of Object.entries(sizes))
    assert.equal(bytesOfQuantity(text), bytes, text);
});

test('bytesOfQuantity() returns null for what is no size', () => {
  for (const text of ['', '.', 'Gi', '-1', '1GB', '1K', '1 Gi', '8Pi', '1E', '1e999999999'])
    assert.equal(bytesOfQuantity(text), null, text);
});

test('quantityOfBytes() takes the largest exact unit', () => {
  assert.deepEqual([0, 1000, 1536 * 1024, 2 ** 40].map(quantityOfBytes), [
    '0',
    '1000',
    '1536Ki',
    '1Ti',
  ]);
});
