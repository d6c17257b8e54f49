import assert from 'node:assert/strict';
import { test } from 'node:test';
import v8 from 'node:v8';

import { collectBuffers, collectYoungBuffers } from './garbage.ts';
import { SystemClock } from './system.ts';

const MIB = 1_048_576;

test('collectYoungBuffers() keeps the dead buffers of a transfer far below what V8 allows', (t) => {
  let now = 0;
  t.mock.method(SystemClock.prototype, 'now', () => now++);
  collectBuffers();
  const before = v8.getHeapStatistics().external_memory;
  let peak = 0;
  for (let piece = 0; piece < 400; piece++) {
    Buffer.allocUnsafeSlow(MIB / 4);
    collectYoungBuffers();
    peak = Math.max(peak, v8.getHeapStatistics().external_memory - before);
  }
  assert.ok(peak < 20 * MIB, `${peak} bytes`);
});
