import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import type { RpcOutcome } from '../../replication/peer/rpc.ts';
import type { Pending } from '../../replication/replica/proposals.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import type { RequestKey } from '../../sqlite/request/request-key.ts';
import { decodeForwardedWrite } from './forward.ts';
import { NODE } from './parts.suite.ts';
import { WAITING_MAX } from './waiting.ts';
import { WriteService } from './write.ts';

const NOT_SENT: RpcOutcome = { kind: 'not-sent', reason: 'n1 is not connected' };
const LOST: RpcOutcome = { kind: 'lost', reason: 'The connection to n1 ended' };
const NOT_LEADER: RpcOutcome = { kind: 'answered', error: 'not-leader: no', body: NO_BYTES };

const FULL: RpcOutcome = { kind: 'answered', error: 'disk-full: no', body: NO_BYTES };
const KEY = { client: 'c', number: 1, received: 0, since: 0, digest: '' };
const WRITE = {
  work: { statements: [], transaction: false, rows: false, format: 1 },
  deadline: 5000,
  leaderDeadline: 1000,
  mayStayOpen: false,
} as const;

/** Makes a follower forward a write to the leader. Returns the outcome and the number of sends. */
function forward(
  answers: readonly RpcOutcome[],
  {
    waiting = 0,
    isClosed = false,
    mayForward = true,
    key = null as RequestKey | null,
    transaction = null as string | null,
    isEarly = false,
    bodies = [] as Uint8Array[],
  } = {},
): { readonly ended: string[]; readonly sent: number } {
  const clock = new ManualClock();
  const left = [...answers];
  const ended: string[] = [];
  let sent = 0;
  const writes = new WriteService({
    ...NODE,
    replica: {
      isLeader: false,
      leadership: { leader: 'n1' },
      whenLeaderChanges: () => () => {},
      waiting,
      isClosed,
      isWaking: () => false,
    } as unknown as Replica,
    rpc: {
      ask: ({ body }, done) => {
        bodies.push(body);
        const answer = left.shift() ?? NOT_SENT;
        if (answer.kind !== 'not-sent') sent++;
        clock.defer(() => {
          done(answer);
        });
        return () => {};
      },
      handle: () => {},
    },
    clock,
    machine: { execute: () => assert.fail('a follower must not execute the write') },
  });
  writes.write(
    { ...WRITE, forward: mayForward, transaction, key, isEarly },
    {
      resolve: () => {
        ended.push('done');
      },
      reject: ({ code, message }) => {
        ended.push(mayForward ? code : message);
      },
    },
  );
  clock.advance(6000);
  return { ended, sent };
}

test('write() retries attempts that had no effect, until the wait for a leader times out', () => {
  assert.deepEqual(forward([NOT_SENT, NOT_LEADER]), { ended: ['no-leader'], sent: 1 });
});

test('write() does not resend a write that the leader may have executed', () => {
  assert.deepEqual(forward([NOT_LEADER, LOST]), { ended: ['unknown-outcome'], sent: 2 });
});

test('write() with an idempotency key reports an unknown outcome if the retry is rejected', () => {
  const key = KEY;
  assert.deepEqual(forward([LOST, NOT_LEADER, FULL], { key }), {
    ended: ['unknown-outcome'],
    sent: 3,
  });
  const unknown: RpcOutcome = { kind: 'answered', error: 'unknown-outcome: no', body: NO_BYTES };
  assert.deepEqual(forward([unknown, FULL], { key }), { ended: ['unknown-outcome'], sent: 2 });
  assert.deepEqual(forward([FULL], { key }), { ended: ['disk-full'], sent: 1 });
});

test('write() asks the leader whether a COMMIT succeeded if its transaction has ended', () => {
  const over: RpcOutcome = { kind: 'answered', error: 'transaction-ended: no', body: NO_BYTES };
  const given = { key: KEY, transaction: 'x@n1' };
  assert.deepEqual(forward([over, FULL], given), { ended: ['unknown-outcome'], sent: 2 });
  assert.deepEqual(forward([over], { ...given, key: null }), {
    ended: ['transaction-ended'],
    sent: 1,
  });
});

test('write() tells its client that the leader needs a newer version', () => {
  const older: RpcOutcome = { kind: 'answered', error: 'wrong-version: newer', body: NO_BYTES };
  assert.deepEqual(forward([older]), { ended: ['wrong-version'], sent: 1 });
});

test('write() rejects a write that would wait when too many requests are waiting', () => {
  const ended = forward([NOT_SENT], { waiting: WAITING_MAX });
  assert.deepEqual(ended, { ended: ['overloaded'], sent: 0 });
});

test('write() names the leader in its error when forwarding is off', () => {
  const ended = ['Cannot write here: this node is not the leader, n1 is'];
  assert.deepEqual(forward([], { mayForward: false }), { ended, sent: 0 });
});

test('write() reports that a request was executed before only if that execution commits', () => {
  const ended: string[] = [];
  for (const isCommitted of [true, false]) {
    const propose = ({ done }: Pending): void => {
      done({ kind: 'declined', error: new QuorliteError('already-done', ''), isCommitted });
    };
    new WriteService({
      ...NODE,
      replica: { isLeader: true, propose } as unknown as Replica,
      rpc: { ask: () => assert.fail('the leader must not forward'), handle: () => {} },
      clock: new ManualClock(),
      machine: { execute: () => assert.fail() },
    }).write(
      { ...WRITE, forward: false, transaction: null, key: KEY },
      { resolve: () => assert.fail(), reject: ({ code }) => void ended.push(code) },
    );
  }
  assert.deepEqual(ended, ['already-done', 'unknown-outcome']);
});

test('write() does not retry after its node has stopped', () => {
  const given = { key: KEY, isClosed: true };
  assert.deepEqual(forward([LOST, LOST], given), { ended: ['unknown-outcome'], sent: 1 });
  assert.deepEqual(forward([NOT_SENT], given), { ended: ['stopping'], sent: 0 });
});

test('write() accepts only a committed answer to whether a COMMIT succeeded', () => {
  const bodies: Uint8Array[] = [];
  forward([LOST, FULL], { key: KEY, transaction: 'x@n1', isEarly: true, bodies });
  const areEarly = bodies.map((body) => 'isEarly' in decodeForwardedWrite(body));
  assert.deepEqual(areEarly, [true, false]);
});
