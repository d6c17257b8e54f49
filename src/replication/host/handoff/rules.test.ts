import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import type { Config, Member } from '../../raft/config.ts';
import { handoffCourseOf, survivingValue, unbrokenAfter } from './rules.ts';

const MEBIBYTE = 1_048_576;

const INDEXES: Record<string, number> = { a: 40, b: 30, c: 20, d: 10, w: 50 };

/** Each letter is a node, and `w` is the witness. */
function configOf(voters: string, learners = '', outgoing = ''): Config {
  const members = Object.keys(INDEXES).map(
    (id) => ({ id, role: id === 'w' ? 'witness' : 'voter' }) as Member,
  );
  return {
    ...EMPTY_CONFIG,
    members,
    voters: voters.split(''),
    learners: learners.split(''),
    votersOutgoing: outgoing.split(''),
  };
}

test('survivingValue() needs one voter with data more than a minority has', () => {
  const safeIn = (config: Config): number => survivingValue(config, (id) => INDEXES[id] ?? 0);
  assert.equal(safeIn(configOf('aw')), 40);
  assert.equal(safeIn(configOf('abw')), 30);
  assert.equal(safeIn(configOf('abcw')), 30);
  assert.equal(safeIn(configOf('abcdw')), 20);
  assert.equal(safeIn(configOf('aw', 'c')), 20, 'a node that is about to vote');
  assert.equal(safeIn(configOf('adw', 'b')), 10, 'a learner stands in for no voter');
  assert.equal(safeIn(configOf('abw', '', 'adw')), 10, 'a joint configuration');
  assert.equal(safeIn(EMPTY_CONFIG), 0);
});

test('unbrokenAfter() goes back from the log to the first missing entry', () => {
  const file = (after: number, through: number) => ({ group: 1, after, through, bytes: 1 });
  assert.equal(unbrokenAfter([], 9), 9);
  assert.equal(unbrokenAfter([file(2, 5), file(5, 9)], 9), 2);
  assert.equal(unbrokenAfter([file(2, 4), file(5, 9)], 9), 5);
  assert.equal(unbrokenAfter([file(2, 5)], 9), 9);
  assert.equal(unbrokenAfter([file(5, 9)], 3), 3, 'a crash has undone a compaction');
});

test('handoffCourseOf() slows writers for a voter that catches up, and for no other', () => {
  const courseAt = (free: number, kept: number, isVoterCatchingUp: boolean, files = 1) =>
    handoffCourseOf({
      freeBytes: free * MEBIBYTE,
      keptBytes: kept * MEBIBYTE,
      trailingBytes: 8 * MEBIBYTE,
      files,
      isVoterCatchingUp,
    });
  assert.deepEqual(courseAt(1256, 1000, true), { kind: 'keep' });
  assert.deepEqual(courseAt(556, 1700, true), { kind: 'slow', bytesPerMs: MEBIBYTE / 100 });
  assert.deepEqual(courseAt(556, 1700, false), { kind: 'keep' });
  assert.deepEqual(courseAt(255, 2001, true), { kind: 'slow', bytesPerMs: 64 });
  assert.deepEqual(courseAt(255, 2001, false), { kind: 'give up' });
  assert.deepEqual(courseAt(63, 2193, true), { kind: 'give up' });
  assert.deepEqual(courseAt(63, 8, false), { kind: 'keep' });
  assert.deepEqual(courseAt(1e6, 1e5, false, 200_001), { kind: 'give up' });
});
