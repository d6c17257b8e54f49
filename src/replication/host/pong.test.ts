import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodePong, encodePong } from './pong.ts';

test('decodePong() reads the fixed wire format, and finds no index in a short response', () => {
  const golden = Uint8Array.of(9, 2, 1, 0, 0, 0, 0, 0, 0).subarray(1);
  assert.deepEqual(encodePong(258), golden);
  assert.deepEqual(decodePong(golden), { appliedIndex: 258 });
  assert.deepEqual(decodePong(new Uint8Array()), {});
});
