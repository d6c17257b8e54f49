import assert from 'node:assert/strict';
import { test } from 'node:test';

import { missedRoomOf } from './limits.ts';

const MIB = 1_048_576;

test('missedRoomOf() shrinks with the free space, and keeps a little at the line', () => {
  for (const { trailing, free, keepFree, kept, room } of [
    { trailing: 8, free: 50_000, keepFree: 0, kept: 24, room: 1000 },
    { trailing: 0, free: 50_000, keepFree: 0, kept: 0, room: 0 },
    { trailing: 8, free: 5400, keepFree: 5000, kept: 0, room: 100 },
    { trailing: 8, free: 5000, keepFree: 5000, kept: 100, room: -36 },
    { trailing: 8, free: 4000, keepFree: 5000, kept: 1, room: 63 },
    { trailing: 8, free: 256, keepFree: 0, kept: 0, room: 64 },
    { trailing: 8, free: 120, keepFree: 0, kept: 40, room: -8 },
    { trailing: 8, free: 62, keepFree: 0, kept: 2, room: -2 },
  ]) {
    const space = { freeBytes: free * MIB, keepFreeBytes: keepFree * MIB };
    assert.equal(missedRoomOf({ trailingBytes: trailing * MIB }, space, kept * MIB), room * MIB);
  }
});
