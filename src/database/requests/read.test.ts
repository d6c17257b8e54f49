import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import type { ReadLevel } from '../../base/pure/read-level.ts';
import { AppliedWaits } from '../../replication/replica/applier.ts';
import type { ReadOutcome } from '../../replication/replica/outcome.ts';
import type { Pending } from '../../replication/replica/proposals.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { encodeForwardedRead } from './forward.ts';
import { NODE } from './parts.suite.ts';
import { ReadService } from './read.ts';
import { NO_BOUNDS, type ReadRequest } from './request.ts';
import { WAITING_MAX } from './waiting.ts';
import { barred, WriteBarrier } from './write-barrier.ts';

/** The simulated node state that a read depends on. */
interface NodeState {
  isReady: boolean;
  damaged: boolean;
  /** The number of requests that are already waiting. */
  waiting?: number;
  /** If the database is closed, the id of the database that replaces it. */
  isSealed?: boolean;
  wakes?: boolean;
  /** Whether the node refuses all writes. */
  isBarred?: boolean;
}

/**
 * Starts a read on a simulated node. The returned object has an array, `ended`, that receives the
 * read's result or error code.
 */
function read(
  level: ReadLevel,
  state: NodeState,
  bounds: Partial<ReadRequest> = {},
): {
  readonly clock: ManualClock;
  readonly ended: string[];
  readonly apply: () => void;
  readonly waits: AppliedWaits;
  /** Simulates a client disconnect. */
  readonly leave: () => void;
} {
  const clock = new ManualClock();
  const ended: string[] = [];
  const waits = new AppliedWaits();
  let leave = (): void => {};
  const replica = Object.assign(state, {
    isLeader: true,
    leadership: { leader: 'n1' },
    waiting: state.waiting ?? 0,
    whenLeaderChanges: () => () => {},
    isWaking: () => state.wakes === true,
    applied: 7,
    // Simulate a leader that cannot reach a majority: confirming a read always times out.
    read: (_deadline: number, done: (outcome: ReadOutcome) => void) => {
      done({ kind: 'timeout' });
      return () => {};
    },
    whenApplied: waits.add.bind(waits),
    propose: ({ done }: Pending) => {
      done(
        state.isReady
          ? { kind: 'applied', index: 8, result: NO_BYTES }
          : { kind: 'refused', reason: 'transferring', leader: null },
      );
    },
  });
  const barrier = new WriteBarrier();
  if (state.isBarred === true) barrier.refusal = () => barred('the test says so');
  const reading = new ReadService({
    ...NODE,
    barrier,
    replica: replica as unknown as Replica,
    engine: {
      accepts: (_epoch, mayBeStale) => mayBeStale || state.isSealed !== true,
      keep: () => assert.fail('the read must not start a transaction'),
      query: (_request, settle) => {
        settle.resolve(encodeText('rows'));
        return () => {};
      },
    },
    rpc: { ask: () => assert.fail('the leader must not forward'), handle: () => {} },
    clock,
    leaderWaitMs: 1000,
    leaderContactAgeMs: () => 0,
  });
  reading.read(
    {
      work: { statements: [], transaction: false, rows: true, format: 1 },
      level,
      timeoutMs: 5000,
      ...NO_BOUNDS,
      ...bounds,
      forward: true,
      caller: { onDisconnect: (left) => (leave = left) },
    },
    {
      resolve: ({ body }) => {
        ended.push(Buffer.from(body).toString());
      },
      reject: ({ code }) => {
        ended.push(code);
      },
    },
  );
  const apply = (): void => {
    replica.applied++;
    waits.reached(replica.applied);
  };
  return { clock, ended, apply, waits, leave: () => leave() };
}

const WAITS = {
  weak: 'the new leader has applied all earlier entries',
  strong: 'a leadership transfer has finished',
} as const;

for (const level of ['weak', 'strong'] as const) {
  test(`read() makes a ${level} read wait until ${WAITS[level]}`, () => {
    const state = { isReady: false, damaged: false };
    const { clock, ended } = read(level, state);
    clock.advance(500);
    assert.deepEqual(ended, []);
    state.isReady = true;
    clock.advance(100);
    assert.deepEqual(ended, ['rows']);
  });
}

test('read() waits longer for the leader of a database that is waking', () => {
  const state = { isReady: false, damaged: false, wakes: true };
  const { clock, ended } = read('weak', state);
  clock.advance(4000);
  state.isReady = true;
  clock.advance(100);
  assert.deepEqual(ended, ['rows']);
});

test('read() fails a weak read if no leader becomes ready in time', () => {
  const { clock, ended } = read('weak', { isReady: false, damaged: false });
  clock.advance(1100);
  assert.deepEqual(ended, ['no-leader']);
});

test('read() fails if the local database is damaged', () => {
  assert.deepEqual(read('none', { isReady: true, damaged: true }).ended, ['corrupt']);
});

test('read() waits until minIndex is applied', () => {
  const state = { isReady: true, damaged: false };
  assert.deepEqual(read('none', state, { minIndex: 7 }).ended, ['rows']);
  const { ended, apply } = read('none', state, { minIndex: 9 });
  apply();
  assert.deepEqual(ended, []);
  apply();
  assert.deepEqual(ended, ['rows']);
});

test('read() fails if minIndex is not reached in time', () => {
  const { clock, ended, apply } = read('weak', { isReady: true, damaged: false }, { minIndex: 8 });
  clock.advance(5000);
  apply();
  assert.deepEqual(ended, ['stale-read']);
});

test('read() stops waiting when the client disconnects', () => {
  const state = { isReady: true, damaged: false };
  const { clock, ended, apply, leave } = read('none', state, { minIndex: 8 });
  leave();
  assert.deepEqual(ended, ['invalid-request']);
  apply();
  clock.advance(5000);
  assert.deepEqual(ended, ['invalid-request']);
});

test('at the limit of waiting requests, read() rejects only reads that would wait', () => {
  const state = { isReady: true, damaged: false, waiting: WAITING_MAX };
  assert.deepEqual(read('none', state, { minIndex: 8 }).ended, ['overloaded']);
  assert.deepEqual(read('linearizable', state).ended, ['overloaded']);
  assert.deepEqual(read('weak', { ...state, isReady: false }).ended, ['overloaded']);
  assert.deepEqual(read('weak', state, { minIndex: 7 }).ended, ['rows']);
  assert.deepEqual(read('none', state).ended, ['rows']);
});

test('read() on a witness waits for another node to become leader, at every read level', () => {
  for (const level of ['none', 'weak', 'linearizable', 'strong'] as const) {
    const state = { isReady: false, damaged: false, isWitness: true };
    const { clock, ended } = read(level, state);
    clock.advance(500);
    assert.deepEqual(ended, [], 'the read waits for the witness to transfer leadership');
    clock.advance(600);
    assert.deepEqual(ended, ['no-leader']);
  }
});

test('read() on a witness that leads and refuses writes does not serve a strong read', () => {
  const state = { isReady: false, damaged: false, isWitness: true, isBarred: true };
  const { clock, ended } = read('strong', state);
  clock.advance(500);
  assert.deepEqual(ended, []);
  clock.advance(600);
  assert.deepEqual(ended, ['no-leader']);
});

test('read() fails if the replica closes before minIndex is applied', () => {
  const { ended, waits } = read('none', { isReady: true, damaged: false }, { minIndex: 8 });
  waits.close();
  assert.deepEqual(ended, ['stopping']);
});

test('read() checks strict freshness on the leader too', () => {
  const bounds = { freshnessMs: 100, isFreshnessStrict: true };
  assert.deepEqual(read('none', { isReady: true, damaged: false }, bounds).ended, ['stale-read']);
});

test('read() with a staleness limit does not use a chain that has been replaced', () => {
  const state = {
    isReady: true,
    damaged: false,
    isSealed: true,
    isChain: true,
    isWithin: () => true,
  };
  assert.deepEqual(read('none', state, { maxLag: 0 }).ended, ['moved']);
  assert.deepEqual(read('none', state, { freshnessMs: Infinity }).ended, ['moved']);
  assert.deepEqual(read('none', state).ended, ['rows']);
});

test('a member whose disk turns out to be sick lets the sender of a read ask another', () => {
  const waiting: ((outcome: ReadOutcome) => void)[] = [];
  const errors: (string | null)[] = [];
  const replica = {
    isChain: true,
    isLeftBehind: false,
    applied: 7,
    waiting: 0,
    leadership: { leader: 'n2' },
    core: { config: { voters: ['n2', 'n1'] } },
    read: (_deadline: number, done: (outcome: ReadOutcome) => void) => {
      waiting.push(done);
      return () => {};
    },
  };
  const body = encodeForwardedRead({
    work: { statements: [], transaction: false, rows: true, format: 1 },
    ...NO_BOUNDS,
    level: 'linearizable',
    timeoutMs: 5000,
    transaction: null,
    mayStayOpen: false,
  });
  const never = (): never => assert.fail('the member must neither read nor forward');
  void new ReadService({
    ...NODE,
    replica: replica as unknown as Replica,
    engine: { accepts: never, keep: never, query: never },
    rpc: {
      ask: never,
      handle: (_topic, take) => void take('n3', body, (error) => void errors.push(error)),
    },
    clock: new ManualClock(),
    leaderWaitMs: 1000,
    leaderContactAgeMs: () => 0,
  });
  replica.isLeftBehind = true;
  for (const done of waiting) done({ kind: 'timeout' });
  assert.match(errors.join(), /^not-leader: /);
});
