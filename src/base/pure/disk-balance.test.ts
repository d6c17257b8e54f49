import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type RoomRequest, type RoomVerdict, unwrittenBytesOf, verdictOn } from './disk-balance.ts';

test('verdictOn() puts accepted work first, and discards only for what then fits', () => {
  const balance = { freeBytes: 100, owedBytes: 20, reservedBytes: 30, discardableBytes: 15 };
  const cases: [RoomRequest['work'], bytes: number, RoomVerdict][] = [
    ['new', 40, { kind: 'fits' }],
    ['new', 41, { kind: 'fits after discarding', lackingBytes: 1 }],
    ['new', 55, { kind: 'fits after discarding', lackingBytes: 15 }],
    ['new', 56, { kind: 'refused', lackingBytes: 1 }],
    ['accepted', 70, { kind: 'fits' }],
    ['accepted', 86, { kind: 'refused', lackingBytes: 1 }],
  ];
  for (const [work, bytes, verdict] of cases)
    assert.deepEqual(verdictOn({ work, bytes, markBytes: 10 }, balance), verdict);
});

test('unwrittenBytesOf() shrinks as copies take their room, and never exceeds the claims', () => {
  const claims = [
    { grantedBytes: 100, leftBytes: 400 },
    { grantedBytes: 50, leftBytes: 350 },
  ];
  const unwritten = [900, 500, 420, 350, 0].map((bytes) => unwrittenBytesOf(claims, bytes));
  assert.deepEqual(unwritten, [150, 150, 70, 0, 0]);
  assert.equal(unwrittenBytesOf([], Infinity), 0);
});
