import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';

import { messageOf } from '../../base/pure/errors.ts';
import { TestClock } from '../../replication/journal/harness.suite.ts';
import { ThreadSlots } from './thread-slots.ts';
import { Threads } from './threads.ts';

/** A worker that replies with its thread number, or exits, throws or spins on request. */
const WORKER = new URL(`data:text/javascript,
  import { parentPort, workerData } from 'node:worker_threads';
  parentPort.on('message', ({ message, timeoutMs }) => {
    if (message === 'exit') process.exit();
    if (message === 'throw') throw new Error('thrown');
    while (message === 'spin');
    if (message === 'fail') parentPort.postMessage({ code: 'corrupt', error: 'failed' });
    else parentPort.postMessage({ result: message + ' ' + workerData + ' ' + timeoutMs });
  });
`);

const TIME = { timeoutMs: 100, workMs: 50 };

class Fixture {
  readonly clock: TestClock = new TestClock();
  readonly threads: Threads<string, string, number>;
  /** The ids of the threads that are running. */
  readonly numbers = new Set<number>();
  /** Cancels the last job. */
  end: () => void = () => {};
  #begun = 0;

  constructor(
    t: TestContext,
    {
      countMax = 1,
      waitingMax = 9,
      waitMsMax = 1e6,
      finishesCancelled = false,
      reportsStart = false,
      slots = new ThreadSlots(99),
    } = {},
  ) {
    this.threads = new Threads({
      url: WORKER,
      clock: this.clock,
      countMax,
      waitingMax,
      waitMsMax,
      finishesCancelled,
      areLong: false,
      reportsStart,
      slots,
      keeps: (result) => result.startsWith('keep'),
      begin: () => {
        this.numbers.add(++this.#begun);
        return this.#begun;
      },
      end: (number) => {
        assert(this.numbers.delete(number), `thread ${number} ended twice`);
      },
    });
    t.after(() => this.threads.close());
  }

  /** Runs a job, and returns its result or error as text. */
  run(message: string, time = TIME): Promise<string> {
    return new Promise((resolve) => {
      this.end = this.threads.run(message, time, {
        resolve,
        reject: (error) => {
          resolve(`${error.code}: ${messageOf(error)}`);
        },
      });
    });
  }
}

test('run() runs jobs in order on up to countMax threads', async (t) => {
  const fixture = new Fixture(t, { countMax: 2 });
  const jobs = ['a', 'b', 'c', 'd'].map((message) => fixture.run(message));
  assert.equal(fixture.threads.count, 2);
  const results = await Promise.all(jobs);
  assert.deepEqual(results.map((result) => result[0]).join(''), 'abcd');
  assert.equal(await fixture.run('fail'), 'corrupt: failed');
  assert.deepEqual(fixture.numbers, new Set([1, 2]));
});

test('run() passes the remaining time to the thread', async (t) => {
  const fixture = new Fixture(t);
  const first = fixture.run('a');
  const second = fixture.run('b');
  const third = fixture.run('c', { timeoutMs: 100, workMs: 500 });
  fixture.clock.advance(60);
  assert.deepEqual(await Promise.all([first, second, third]), ['a 1 50', 'b 1 40', 'c 1 40']);
});

test('a thread whose job ignores its time limit is replaced a second later', async (t) => {
  const fixture = new Fixture(t);
  const endless = fixture.run('spin');
  const next = fixture.run('a', { timeoutMs: 10_000, workMs: 50 });
  fixture.clock.advance(1049);
  assert.deepEqual([fixture.threads.count, fixture.numbers], [1, new Set([1])]);
  fixture.clock.advance(1);
  assert.match(await endless, /^timeout: The statement did not stop in time/);
  assert.equal(await next, 'a 2 50');
  await fixture.threads.close();
  assert.equal(fixture.numbers.size, 0);
});

test('run() returns a cancel function for running, waiting and finished jobs', async (t) => {
  const fixture = new Fixture(t);
  const endless = fixture.run('spin');
  const endFirst = fixture.end;
  const waiting = fixture.run('a');
  fixture.end();
  assert.match(await waiting, /^superseded/);
  endFirst();
  assert.match(await endless, /^superseded/);
  assert.equal(await fixture.run('b'), 'b 2 50');
  fixture.end();
  assert.equal(await fixture.run('c'), 'c 2 50');
});

test('cancelling a short job keeps its thread; cancelling a long one stops it', async (t) => {
  const fixture = new Fixture(t, { finishesCancelled: true });
  const time = { timeoutMs: 60_000, workMs: 60_000 };
  const short = fixture.run('a', time);
  fixture.end();
  assert.match(await short, /^superseded/);
  assert.match(await fixture.run('b', time), /^b 1 /);
  const endless = fixture.run('spin', time);
  fixture.end();
  assert.match(await endless, /^superseded/);
  const next = fixture.run('c', time);
  fixture.clock.advance(1000);
  assert.match(await next, /^c 2 /);
});

test('long jobs leave one thread free for short jobs', async (t) => {
  const fixture = new Fixture(t, { countMax: 3 });
  const time = { timeoutMs: 60_000, workMs: 60_000 };
  const ends: (() => void)[] = [];
  const endless = Array.from({ length: 4 }, () => {
    const ended = fixture.run('spin', time);
    ends.push(fixture.end);
    return ended;
  });
  const short = fixture.run('a', time);
  // One of the three threads is reserved for short jobs, so only two endless jobs may keep running.
  // The third endless job is aborted and requeued after one second, and the fourth a second later.
  fixture.clock.advance(1000);
  fixture.clock.advance(1000);
  assert.match(await short, /^a /);
  assert.match(await fixture.run('b', time), /^b /);
  assert.equal(fixture.threads.count, 3);
  // The requeued jobs restart when other long jobs end.
  ends[0]?.();
  ends[1]?.();
  assert.match(await fixture.run('c', time), /^c /);
  fixture.clock.advance(61_000);
  const errors = (await Promise.all(endless)).map((text) => text.slice(0, 25));
  const given = 'superseded: Job cancelled';
  const late = 'timeout: The statement did not stop';
  assert.deepEqual(
    errors,
    [given, given, late, late].map((text) => text.slice(0, 25)),
  );
});

for (const [way, want] of Object.entries({ throw: 'thrown', exit: 'without a result' })) {
  test(`a thread that dies (${way}) is replaced, and its job fails`, async (t) => {
    const fixture = new Fixture(t);
    const [dead, next] = [fixture.run(way), fixture.run('a')];
    assert.match(await dead, new RegExp(`^disk: .*${want}`));
    assert.equal(await next, 'a 2 50');
    await fixture.threads.close();
    assert.equal(fixture.numbers.size, 0);
  });
}

test('waiting jobs time out, and the queue has a size limit', async (t) => {
  const fixture = new Fixture(t, { waitingMax: 1 });
  const endless = fixture.run('spin', { timeoutMs: 500, workMs: 500 });
  const late = fixture.run('a');
  assert.match(await fixture.run('b'), /^overloaded: .* 1 jobs are waiting/);
  fixture.clock.advance(100);
  assert.match(await late, /^timeout: .*no thread was free/);
  const last = fixture.run('c');
  await fixture.threads.close();
  assert.match(await endless, /^stopping/);
  assert.match(await last, /^stopping/);
  assert.match(await fixture.run('d'), /^stopping/);
});

test('a job with a late deadline waits at most waitMsMax for a thread', async (t) => {
  const fixture = new Fixture(t, { waitMsMax: 50 });
  const endless = fixture.run('spin', { timeoutMs: 500, workMs: 500 });
  const late = fixture.run('a');
  fixture.clock.advance(50);
  assert.match(await late, /^timeout: .*no thread was free/);
  await fixture.threads.close();
  await endless;
});

test('a thread stops after being idle for a minute', async (t) => {
  const fixture = new Fixture(t);
  await fixture.run('a');
  fixture.clock.advance(59_000);
  assert.equal(await fixture.run('b'), 'b 1 50');
  fixture.clock.advance(60_000);
  assert.equal(fixture.threads.count, 0);
  assert.equal(await fixture.run('c'), 'c 2 50');
});

test('an idle thread yields its slot to another database, unless it holds state', async (t) => {
  const slots = new ThreadSlots(2);
  const [idle, keeper, waiting] = [0, 1, 2].map(() => new Fixture(t, { slots }));
  assert(idle !== undefined && keeper !== undefined && waiting !== undefined);
  await idle.run('a');
  await keeper.run('keep');
  assert.equal(await waiting.run('b'), 'b 1 50');
  assert.deepEqual(
    [idle, keeper, waiting].map(({ threads }) => threads.count),
    [0, 1, 1],
  );
  // The pools `idle`, `keeper` and `waiting` share a limit of two threads. A thread that has run a
  // 'keep' job holds state and cannot be stopped. `keeper` already has such a thread, and the next
  // line gives `idle` one too. No thread is left for `waiting`, so job 'c' times out.
  assert.match(await idle.run('keep'), /^keep 2 /);
  const late = waiting.run('c');
  waiting.clock.advance(100);
  assert.match(await late, /^timeout: .*no thread was free/);
});

test('thread startup does not count toward the time limit of the first job', async (t) => {
  const { threads, clock } = new Fixture(t, { reportsStart: true });
  const settle = Promise.withResolvers<string>();
  threads.run('short', { timeoutMs: 10_000, workMs: 50 }, settle);
  clock.advance(1000);
  clock.advance(1000);
  assert.equal(await settle.promise, 'short 1 50');
});

test('a thread that becomes idle gives its slot to a pool that is already waiting', async (t) => {
  const slots = new ThreadSlots(1);
  const [first, second] = [new Fixture(t, { slots }), new Fixture(t, { slots })];
  const [running, waiting] = [first.run('a'), second.run('b')];
  await running;
  assert.equal(first.threads.count, 0);
  assert.equal(await waiting, 'b 1 50');
});
