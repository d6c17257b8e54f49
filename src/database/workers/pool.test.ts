import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import { TestClock } from '../../replication/journal/harness.suite.ts';
import { Readers } from '../../sqlite/pages/readers.ts';
import { makeChannel, sendPiece } from '../state/piece-channel.ts';
import type { Queue } from './pool-state.ts';
import { WorkerPool } from './pool.ts';
import type { ThreadEvents, WorkerThread } from './protocol.ts';

interface FakeThread {
  readonly events: ThreadEvents;
  readonly open: Set<number>;
  order: {
    job: { name: string; kind: string; channel: SharedArrayBuffer };
    timeoutMs: number;
  } | null;
  state: string;
}

const MINUTE = { timeoutMs: 60_000, workMs: 60_000 };

function startFake(threads: FakeThread[], events: ThreadEvents): WorkerThread {
  const thread: FakeThread = { events, open: new Set(), order: null, state: 'starting' };
  threads.push(thread);
  return {
    post: (order) => {
      assert.notEqual(thread.state, 'stopped');
      if (order.kind === 'open') thread.open.add(order.database);
      else if (order.kind === 'close') assert(thread.open.delete(order.database));
      else {
        assert(thread.order === null && thread.open.has(order.database));
        Object.assign(thread, { order, state: 'running' });
      }
    },
    interrupt: () => void (thread.state = 'interrupted'),
    stop: async () => void Object.assign(thread, { order: null, state: 'stopped' }),
  };
}

/** A pool whose threads do only what the test tells them. */
function setUp({ threadsMax = 8, readWorkers = 2, hasRoom = true } = {}) {
  const clock = new TestClock();
  const threads: FakeThread[] = [];
  const pool = new WorkerPool({
    clock,
    threadsMax,
    readWorkers,
    hasRoom: () => hasRoom,
    startThread: (events) => startFake(threads, events),
  });
  const outcomes = new Map<string, string>();
  const cancels = new Map<string, () => void>();
  const report = (thread: FakeThread, result: object): void => {
    Object.assign(thread, { order: null, state: 'idle' });
    thread.events.onReport({ kind: 'result', result: result as never });
  };
  /** Lets new threads start, and interrupted jobs end. */
  const settle = (): void => {
    for (const thread of threads) {
      if (thread.state === 'interrupted') report(thread, NO_BYTES);
      if (thread.state !== 'starting') continue;
      thread.state = 'idle';
      thread.events.onReport({ kind: 'started' });
    }
  };
  const threadOf = (name: string) =>
    threads.find(({ order }) => order?.job.name === name) as FakeThread;
  return {
    pool,
    clock,
    threads,
    outcomes,
    cancels,
    threadOf,
    settle,
    database: () => pool.addQueue({ versions: { readers: new Readers() } } as never),
    run: (queue: Queue, kind: string, name: string, time = MINUTE): void => {
      const job =
        kind === 'stream'
          ? { kind: 'backup', name, channel: makeChannel() }
          : { kind, name, channel: null };
      const end = (outcome: string): void => {
        assert(!outcomes.has(name), `${name} ended twice`);
        outcomes.set(name, outcome);
      };
      const ends = {
        resolve: () => end('done'),
        reject: (e: QuorliteError) => end(`${e.code}: ${e.message}`),
      };
      cancels.set(name, pool.run(queue, { job: job as never, ...time }, ends));
    },
    finish: (name: string, transaction = 'none') =>
      report(threadOf(name), { rest: null, transaction }),
    running: () =>
      threads
        .flatMap(({ order }) => order?.job.name ?? [])
        .sort((a, b) => a.localeCompare(b))
        .join(' '),
    pass: (ms: number): void => {
      for (let left = ms; left > 0; left -= 10) {
        settle();
        clock.advance(Math.min(10, left));
      }
      settle();
    },
  };
}

test('databases take turns, and busy threads that keep finishing start no others', () => {
  const { database, run, finish, running, settle, clock, pool } = setUp({ readWorkers: 1 });
  const [a, b, c] = [database(), database(), database()];
  for (const name of ['a1', 'a2', 'a3']) run(a, 'read', name);
  for (const name of ['b1', 'b2']) run(b, 'read', name);
  run(c, 'write', 'c1');
  settle();
  const order: string[] = [];
  while (running() !== '') {
    order.push(running());
    clock.advance(15);
    finish(running());
  }
  assert.deepEqual([order.join(' '), pool.count], ['a1 b1 c1 a2 b2 a3', 1]);
});

test('without room for a second thread, jobs take turns, but wait for no client', () => {
  const { database, run, finish, running, pass } = setUp({ hasRoom: false });
  run(database(), 'write', 'a');
  run(database(), 'read', 'b');
  pass(2000);
  assert.equal(running(), 'a');
  finish('a', 'open');
  pass(100);
  assert.equal(running(), 'b');
});

test('endless reads of one database leave room for its short reads and for other databases', () => {
  const { database, run, finish, running, pass, pool, threads } = setUp();
  const [a, b] = [database(), database()];
  for (const name of ['a1', 'a2', 'a3']) run(a, 'read', name);
  run(a, 'read', 'short');
  run(b, 'read', 'b1');
  pass(40);
  assert.equal(running(), 'a1 a2 b1');
  pass(2000);
  assert.equal(running(), 'a1 b1 short');
  finish('short');
  finish('a1');
  assert.deepEqual([running(), pool.count, threads.length], ['a2 b1', 3, 3]);
});

test('long jobs of many databases leave the last thread to short ones', () => {
  const { database, run, running, pass } = setUp({ threadsMax: 4 });
  run(database(), 'stream', 'a');
  for (const name of ['b', 'c', 'd']) run(database(), 'read', name);
  run(database(), 'stream', 'e');
  run(database(), 'write', 'short');
  pass(1100);
  assert.equal(running(), 'a b c short');
});

test('a job gets its remaining time, and its thread stops a second after that', () => {
  const { database, run, clock, settle, threadOf, outcomes } = setUp({ readWorkers: 1 });
  const queue = database();
  run(queue, 'read', 'stuck', { timeoutMs: 10_000, workMs: 50 });
  run(queue, 'read', 'next', { timeoutMs: 5000, workMs: 5000 });
  clock.advance(2000);
  settle();
  assert.equal(threadOf('stuck').order?.timeoutMs, 50);
  clock.advance(1000);
  clock.advance(49);
  assert.equal(outcomes.size, 0);
  clock.advance(1);
  assert.match(String(outcomes.get('stuck')), /^timeout: The statement did not stop in time/);
  settle();
  assert.equal(threadOf('next').order?.timeoutMs, 1950);
});

test('an open transaction keeps its thread to itself, until it is abandoned', () => {
  const { database, run, finish, pass, threadOf, pool, threads } = setUp();
  const [a, b] = [database(), database()];
  run(a, 'write', 'begin');
  pass(1);
  finish('begin', 'open');
  pass(120_000);
  run(a, 'read', 'own');
  run(b, 'write', 'other');
  pass(100);
  run(a, 'write', 'insert');
  assert.equal(threadOf('insert'), threads[0]);
  finish('insert', 'open');
  pool.abandonWrite(a);
  assert.deepEqual(
    threads.map(({ state }) => state),
    ['stopped', 'running', 'running'],
  );
});

test('a cancelled read is interrupted, and loses its thread only if it does not stop', () => {
  const { database, run, pass, clock, cancels, outcomes, threads } = setUp({ readWorkers: 1 });
  const queue = database();
  for (const name of ['a', 'b', 'c']) run(queue, 'read', name);
  pass(1);
  cancels.get('c')?.();
  cancels.get('a')?.();
  pass(1);
  cancels.get('a')?.();
  cancels.get('b')?.();
  assert.deepEqual([threads.length, threads[0]?.state], [1, 'interrupted']);
  clock.advance(1000);
  assert.equal(threads[0]?.state, 'stopped');
  assert.deepEqual([...outcomes.values()], Array(3).fill('superseded: Job cancelled'));
});

test('a thread that fails takes one job with it, also before it has started', () => {
  const { database, run, pass, outcomes, threads, running } = setUp({ readWorkers: 1 });
  const queue = database();
  for (const name of ['a', 'b', 'c']) run(queue, 'read', name);
  Object.assign(threads[0] as object, { state: 'stopped' });
  threads[0]?.events.onFailed(new QuorliteError('disk', 'first'));
  pass(1);
  threads[1]?.events.onFailed(new QuorliteError('disk', 'second'));
  pass(1);
  assert.deepEqual([...outcomes.values(), running()], ['disk: first', 'disk: second', 'c']);
});

test('each database has a limited queue, and a stream waits at most 30 seconds', () => {
  const { database, run, pass, outcomes } = setUp({ threadsMax: 3 });
  const [a, b] = [database(), database()];
  for (let at = 0; at <= 1024; at++) run(a, 'stream', `a${at}`);
  run(b, 'read', 'b');
  assert.match([...outcomes].join(), /^a1024,overloaded: .* 1024 jobs are waiting/);
  pass(30_000);
  assert.deepEqual([outcomes.size, outcomes.has('a0'), outcomes.has('b')], [1024, false, false]);
  assert.match(String(outcomes.get('a1')), /^timeout: .*no thread was free/);
});

for (const kind of ['stream', 'read', 'file']) {
  test(`a long ${kind} gets a thread from the downloads of two other databases`, () => {
    const { database, run, pass, running, outcomes } = setUp({ threadsMax: 16 });
    for (const name of ['a', 'b']) {
      const queue = database();
      for (let at = 0; at < 10; at++) run(queue, 'stream', `${name}${at}`);
    }
    pass(10_000);
    assert.equal(outcomes.size, 0);
    run(database(), kind, 'third');
    pass(8000);
    assert.match(running(), /third/);
    assert.match([...outcomes].join(';'), /^a7,overloaded: [^;]*$/);
  });
}

test('among many databases, only a stalled download gives way to another download', () => {
  const { database, run, pass, running, outcomes, threadOf } = setUp({ threadsMax: 5 });
  for (const name of ['a', 'b', 'c', 'd', 'e']) run(database(), 'stream', name);
  pass(10_000);
  assert.equal(running(), 'a b c d');
  sendPiece(threadOf('b').order?.job.channel ?? assert.fail(), Uint8Array.of(1));
  pass(5000);
  assert.deepEqual([running(), [...outcomes.keys()]], ['a c d e', ['b']]);
});

test('downloads that keep going cannot take all threads from loads', () => {
  const { database, run, pass, running } = setUp({ threadsMax: 5 });
  for (const name of ['a', 'b', 'c', 'd']) run(database(), 'stream', name);
  run(database(), 'file', 'load');
  pass(7000);
  assert.equal(running(), 'a b c load');
});

test('a thread has few databases open, and stops after an idle minute', async () => {
  const { database, run, finish, pass, threads, pool } = setUp();
  const queues = Array.from({ length: 1000 }, database);
  for (const [at, queue] of queues.entries()) {
    run(queue, 'read', `${at}`);
    pass(1);
    finish(`${at}`);
  }
  assert.deepEqual([threads.length, threads[0]?.open.size], [1, 4]);
  await pool.close(queues[999] as Queue);
  pass(59_999);
  assert.deepEqual([threads[0]?.state, threads[0]?.open.size], ['idle', 3]);
  pass(1);
  assert.equal(threads[0]?.state, 'stopped');
});

test('under random use every job ends once, and closing leaves no thread or reader', async () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = new Sfc32(seed, 1);
    const pick = <T>(list: T[]): T => list[below(random, list.length)] as T;
    const fixture = setUp({ threadsMax: pick([3, 8]), readWorkers: pick([1, 2, 4]) });
    const { pool, outcomes, cancels, threads } = fixture;
    const queues = Array.from({ length: 7 }, fixture.database);
    const writes = new Map<object, string>();
    for (let step = 0; step < 300; step++) {
      const queue = pick(queues);
      const name = `${step}`;
      const running = pick(fixture.running().split(' '));
      const write = (): void => {
        if (writes.has(queue) && !outcomes.has(writes.get(queue) as string)) return;
        writes.set(queue, name);
        fixture.run(queue, 'write', name);
      };
      const finish = (): void => {
        const isWrite = fixture.threadOf(running)?.order?.job.kind === 'write';
        if (running !== '') fixture.finish(running, isWrite ? pick(['open', 'none']) : 'none');
      };
      await pick<() => unknown>([
        () => fixture.run(queue, pick(['read', 'read', 'stream']), name),
        write,
        finish,
        finish,
        () => fixture.pass(pick([1, 30, 1100])),
        () => cancels.get(`${below(random, step + 1)}`)?.(),
        () => below(random, 4) === 0 && pool.abandonWrite(queue),
        () => below(random, 20) === 0 && pool.close(queue),
      ])();
      assert(pool.count <= 8);
    }
    await Promise.all(queues.map((queue) => pool.close(queue)));
    assert.deepEqual([outcomes.size, pool.count], [cancels.size, 0], `seed ${seed}`);
    assert(threads.every(({ state }) => state === 'stopped'));
    for (const { database } of queues) assert.equal(database?.versions.readers.add(), 0);
  }
});
