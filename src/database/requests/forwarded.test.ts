import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import type { CallHandler } from '../../replication/peer/calls.ts';
import type { Rpc } from '../../replication/peer/rpc.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { NODE } from './parts.suite.ts';
import { ReadService } from './read.ts';
import { NO_BOUNDS } from './request.ts';
import { WriteService } from './write.ts';

const LIMIT_MS = 5000;

test('a forwarded request that the leader cannot decode is an error, not an empty answer', () => {
  const answers: unknown[] = [];
  const never = (): never => assert.fail('a malformed request must not be executed');
  const rpc: Rpc = {
    ask: never,
    handle: (_topic, onQuestion) => {
      const answer = (error: string | null): void => void answers.push(error);
      onQuestion('n2', Uint8Array.of(1, 4, 1, 2, 3, 4, 99), answer);
    },
  };
  const replica = { propose: never } as unknown as Replica;
  const common = { ...NODE, replica, rpc, clock: new ManualClock() };
  const reads = {
    engine: { accepts: () => true, query: never, keep: never },
    leaderWaitMs: 0,
    leaderContactAgeMs: () => 0,
  };
  // The constructors register the request handlers.
  assert(new WriteService({ ...common, machine: { execute: never } }));
  assert(new ReadService({ ...common, ...reads }));
  assert.deepEqual(answers, [
    'invalid-request: Malformed forwarded request',
    'invalid-request: Malformed forwarded request',
  ]);
});

test("a forwarded request that times out still gets the leader's response", () => {
  const clock = new ManualClock();
  const replica = { isLeader: false, leadership: { leader: 'n1' } } as unknown as Replica;
  const rpc: Rpc = {
    ask: ({ timeoutMs }, done) => {
      const answer = clock.after(timeoutMs, () => {
        late.cancel();
        done({ kind: 'lost', reason: 'no answer in time' });
      });
      const late = clock.after(LIMIT_MS + 50, () => {
        answer.cancel();
        done({ kind: 'answered', error: 'timeout: stopped', body: NO_BYTES });
      });
      return () => {};
    },
    handle: () => {},
  };
  const common = { ...NODE, replica, rpc, clock };
  const never = (): never => assert.fail('a follower must not execute the request');
  const writes = new WriteService({ ...common, machine: { execute: never } });
  const reads = new ReadService({
    ...common,
    engine: { accepts: () => true, query: never, keep: never },
    leaderWaitMs: 1000,
    leaderContactAgeMs: () => 0,
  });
  const ended: string[] = [];
  const settle = {
    resolve: never,
    reject: ({ code }: Error & { code: string }) => ended.push(code),
  };
  const work = { statements: [], transaction: false, rows: true, format: 1 };
  const deadline = clock.now() + LIMIT_MS;
  const usual = { transaction: null, mayStayOpen: false, key: null, forward: true };
  writes.write({ ...usual, work, deadline, leaderDeadline: deadline }, settle);
  reads.read({ ...NO_BOUNDS, work, level: 'weak', timeoutMs: LIMIT_MS, forward: true }, settle);
  clock.advance(6000);
  assert.deepEqual(ended, ['timeout', 'timeout']);
});

test('a forwarded read is cancelled on the leader when the client disconnects', () => {
  const clock = new ManualClock();
  const common = { ...NODE, clock, leaderWaitMs: 1000, leaderContactAgeMs: () => 0 };
  const replicaOf = (isLeader: boolean): Replica =>
    ({ isLeader, isReady: isLeader, leadership: { leader: 'n1' } }) as unknown as Replica;
  const ended: string[] = [];
  let onQuestion: CallHandler = () => assert.fail('the leader registered no handler');
  assert(
    new ReadService({
      ...common,
      replica: replicaOf(true),
      engine: {
        accepts: () => true,
        query: () => () => void ended.push('the read'),
        keep: () => assert.fail(),
      },
      rpc: {
        ask: () => assert.fail('the leader must not forward'),
        handle: (_, on) => (onQuestion = on),
      },
    }),
  );
  const follower = new ReadService({
    ...common,
    replica: replicaOf(false),
    engine: {
      accepts: () => true,
      query: () => assert.fail('a follower must not run the read'),
      keep: () => assert.fail(),
    },
    rpc: {
      ask: ({ body }) =>
        onQuestion('n2', body, () => {}) ?? assert.fail('the read must be cancellable'),
      handle: () => {},
    },
  });
  let leave = (): void => {};
  follower.read(
    {
      ...NO_BOUNDS,
      work: { statements: [], transaction: false, rows: true, format: 1 },
      level: 'weak',
      timeoutMs: 5000,
      forward: true,
      caller: { onDisconnect: (left) => (leave = left) },
    },
    {
      resolve: () => assert.fail('a cancelled read must not resolve'),
      reject: ({ code }) => void ended.push(code),
    },
  );
  assert.deepEqual(ended, []);
  leave();
  assert.deepEqual(ended, ['invalid-request', 'the read']);
});
