import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Headers } from './headers.ts';

const LIMITS = {
  changes: false,
  maxBytes: 0,
  statementTimeoutMs: 0,
  changesMaxBytes: 0,
  changesMaxAgeMs: 0,
};
const END = {
  index: 9,
  digest: '22'.repeat(16),
  runs: { earlier: [['aa'.repeat(8), 5]], id: 'bb'.repeat(8) },
};
const REVISION = '03000000000000000a00000000000000';
const POSITION = `090000000000000010${'22'.repeat(16)}`;
const RUNS = '01aaaaaaaaaaaaaaaa0508bbbbbbbbbbbbbbbb';

/** Sets a header through a follower. Returns the leader's answer as sent, and as understood. */
async function setThroughFollower({ isSealed }) {
  const clock = { now: () => 0 };
  let handler;
  let sent;
  void new Headers({
    clock,
    rpc: { handle: (_topic, given) => (handler = given) },
    machine: { changedIndex: 0, setHeader: ({ revision }) => revision, recorder: { last: END } },
    replica: {
      applied: 10,
      propose: ({ run, done }) => done({ kind: 'applied', result: run().result }),
    },
  });
  const ask = ({ body }, done) =>
    handler('follower', body, (error, answer) => {
      sent = Buffer.from(answer).toString('hex');
      done({ kind: 'answered', error, body: answer });
    });
  const follower = new Headers({
    clock,
    rpc: { handle: () => {}, ask },
    replica: { isLeader: false, leadership: { leader: 'leader' } },
  });
  const revision = await follower.set({ revision: 3, epoch: 1, isSealed, limits: LIMITS }, 1000);
  return { sent, revision };
}

test('the answer to a header keeps its bytes on the wire', async () => {
  const { sent, revision } = await setThroughFollower({ isSealed: false });
  assert.equal(sent, REVISION);
  assert.deepEqual(revision, { revision: 3, index: 10 });
});

test('the answer to a seal keeps its bytes on the wire, which end with the runs', async () => {
  const { sent, revision } = await setThroughFollower({ isSealed: true });
  assert.equal(sent, REVISION + POSITION + RUNS);
  assert.deepEqual(revision, { revision: 3, index: 10, end: END });
});
