import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  decodeDiskReport,
  decodeSyncTime,
  encodeDiskReport,
  encodeSyncTime,
} from './peer-disks.ts';
import { type DiskComparison, nextVerdict, WELL } from './verdict.ts';

function times(count: number, ownMs: number, others: readonly number[]): DiskComparison[] {
  const peers = others.map((ms) => ({ ms, hasData: true }));
  return Array.from({ length: count }, () => ({ ownMs, hangs: ownMs >= 3000, rounds: 1, peers }));
}

function late(count: number, rounds: number): DiskComparison[] {
  return times(count, 300, [1, 1]).map((one) => ({ ...one, rounds }));
}

const HANG = times(1, 3000, [1, 1]);

const CASES: readonly (readonly [string, readonly DiskComparison[], boolean])[] = [
  ['hangs', HANG, true],
  ['hangs like all others', times(50, 9000, [8500, 8500]), false],
  ['hangs without peers', times(50, 9000, []), false],
  [
    'hangs beside a witness',
    [{ ownMs: 9000, hangs: true, rounds: 1, peers: [{ ms: 1, hasData: false }] }],
    false,
  ],
  ['still hangs when its peers are gone', [...HANG, ...times(50, 9000, [])], true],
  ['is slow for a moment', times(19, 300, [1, 1]), false],
  ['stays slow', times(20, 300, [1, 1]), true],
  ['stays slow, and blocks the process', late(6, 4), true],
  ['is slow around a long pause', late(2, 100), false],
  ['is one of two slow ones among three', times(50, 300, [1, 300]), false],
  ['is one of two slow ones among five', times(20, 300, [1, 1, 1, 300]), true],
  ['is slower, but fast enough', times(50, 100, [1, 1]), false],
  ['has just recovered', [...HANG, ...times(9, 0, [1, 1])], true],
  ['has recovered for a while', [...HANG, ...times(10, 0, [1, 1])], false],
];

for (const [name, comparisons, isSick] of CASES)
  test(`nextVerdict() calls a disk ${isSick ? 'sick' : 'well'} that ${name}`, () => {
    assert.equal(comparisons.reduce(nextVerdict, WELL).isSick, isSick);
  });

test('the time of a sync keeps its bytes', () => {
  assert.deepEqual([...encodeSyncTime(299.5)], [1, 0xac, 2]);
  assert.equal(decodeSyncTime(Uint8Array.of(1, 0xac, 2, 7)), 300);
  assert.equal(decodeSyncTime(Uint8Array.of(2, 1)), null);
  assert.equal(decodeSyncTime(Uint8Array.of(1)), null);
});

test('the report on a disk keeps its bytes', () => {
  assert.deepEqual([...encodeDiskReport({ isSick: true, isStuck: false })], [1, 1, 0]);
  assert.deepEqual(decodeDiskReport(Uint8Array.of(1, 1, 1)), { isSick: true, isStuck: true });
  assert.deepEqual(decodeDiskReport(Uint8Array.of(1, 1)), { isSick: true, isStuck: false });
  assert.deepEqual(decodeDiskReport(Uint8Array.of(2, 1, 1)), { isSick: false, isStuck: false });
});
