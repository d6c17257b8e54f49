import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EntryData } from './entry-data.ts';

test('EntryData copies small data into shared buffers and does not copy large data', () => {
  const data = new EntryData();
  data.append(Uint8Array.of(1, 2));
  data.append(Uint8Array.of(3));
  const large = new Uint8Array(300_000).fill(4);
  data.append(large);
  data.append(Uint8Array.of(5));
  const [first, second] = [data.view(0, 2), data.view(2, 3)];
  assert.deepEqual([first, second], [Uint8Array.of(1, 2), Uint8Array.of(3)]);
  assert.equal(first?.buffer, second?.buffer);
  assert.equal(data.view(3, 300_003)?.buffer, large.buffer);
  assert.deepEqual(data.view(300_003, 300_004), Uint8Array.of(5));
});

test('EntryData never modifies the bytes of a returned view', () => {
  const data = new EntryData();
  data.append(Uint8Array.of(1));
  data.append(Uint8Array.of(2));
  const old = data.view(1, 2);
  data.truncate(1);
  data.append(Uint8Array.of(3));
  assert.deepEqual([old, data.view(1, 2)], [Uint8Array.of(2), Uint8Array.of(3)]);
  assert.deepEqual(data.view(0, 1), Uint8Array.of(1));
});

test('EntryData releases buffers whose data was compacted', () => {
  const data = new EntryData();
  for (let count = 0; count < 100; count++) data.append(new Uint8Array(1_000).fill(count));
  data.compact(50_000);
  assert.equal(data.view(0, 1_000), null);
  assert.deepEqual(data.view(50_000, 51_000), new Uint8Array(1_000).fill(50));
  data.truncate(50_000);
  data.append(Uint8Array.of(9));
  assert.deepEqual(data.view(50_000, 50_001), Uint8Array.of(9));
});
