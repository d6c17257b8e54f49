import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Entry } from '../../replication/raft/entry.ts';
import { packBody } from './entry.ts';
import { FIRST_STATE, Sequence } from './sequence.ts';

const FIELDS = {
  begins: true,
  ends: true,
  holds: false,
  clockMs: 7,
  settings: 1,
  replies: [],
  rows: null,
  newHeader: null,
};

/** Creates the leader's next entry, with the log index `index`. */
function append(leader: Sequence, index: number, fields: Partial<typeof FIELDS> = {}): Entry {
  const data = leader.make(packBody(Uint8Array.of(index)), { ...FIELDS, ...fields });
  leader.added(index);
  return { index, term: 1, kind: 'normal', data };
}

test('take() returns the changes on a follower, whose digests then match the leader', () => {
  const [leader, follower] = [new Sequence(FIRST_STATE), new Sequence(FIRST_STATE)];
  for (const entry of [append(leader, 2), append(leader, 5)]) {
    assert.equal(leader.take(entry).body, null);
    assert.deepEqual([...(follower.take(entry).body ?? [])], [entry.index]);
  }
  for (const index of [1, 2, 4, 5, 9]) {
    assert.equal(follower.digestAt(index), leader.digestAt(index), `at ${index}`);
  }
  assert.notEqual(leader.digestAt(4), leader.digestAt(5));
  assert.equal(follower.complete.digest, leader.complete.digest);
});

test('take() rejects an entry with a different base state or a newer format', () => {
  const leader = new Sequence(FIRST_STATE);
  const [first, second] = [append(leader, 1), append(leader, 2)];
  const follower = new Sequence(FIRST_STATE);
  assert.throws(() => follower.take(second), /diverged|expects the state digest [0-9a-f]{32}, but/);
  const data = Uint8Array.from(first.data);
  data[0] = 9;
  assert.throws(() => follower.take({ ...first, data }), /newer quorlite/);
  assert.throws(() => follower.take({ ...first, data: data.subarray(0, 3) }), /newer|malformed/);
  follower.take(first);
  follower.take(second);
});

test('take() reports when an incomplete transaction must be discarded', () => {
  const [leader, follower] = [new Sequence(FIRST_STATE), new Sequence(FIRST_STATE)];
  const parts = [
    append(leader, 1, { ends: false }),
    append(leader, 2, { begins: false, ends: false }),
  ];
  assert.deepEqual(
    parts.map((entry) => follower.take(entry).drops),
    [false, false],
  );
  assert.deepEqual([follower.isOpen, follower.complete.index], [true, 0]);
  const next = new Sequence(FIRST_STATE);
  for (const entry of parts) next.take(entry);
  next.abandon();
  assert.equal(follower.take(append(next, 4)).drops, true);
  assert.deepEqual([follower.isOpen, follower.complete.index], [false, 4]);
});
