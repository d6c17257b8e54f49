import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { ManualClock } from '../pure/manual-clock.ts';
import { waitUntil } from '../pure/polling.ts';
import { retry, sleep as pause, withTimeout } from './waiting.ts';

/** Advances the clock in steps of a millisecond, and lets promises continue after each. */
async function pass(clock: ManualClock, ms: number): Promise<void> {
  for (let step = 0; step < ms; step++) {
    await nextTurn();
    clock.advance(1);
  }
  await nextTurn();
}

test('waitUntil() reports when the condition holds, or that the deadline has passed', () => {
  const clock = new ManualClock();
  const ends: [boolean, number][] = [];
  for (const holdsAt of [0, 25, 1000])
    waitUntil(
      { clock, everyMs: 10, deadline: 50 },
      () => clock.now() >= holdsAt,
      (held) => ends.push([held, clock.now()]),
    );
  clock.advance(2000);
  assert.deepEqual(ends, [
    [true, 0],
    [true, 30],
    [false, 50],
  ]);
});

test('a pause ends early when its signal is aborted, and leaves no listener', async () => {
  const [clock, end] = [new ManualClock(), new AbortController()];
  const ended = pause(clock, 5, end.signal);
  clock.advance(5);
  await ended;
  assert.equal(getEventListeners(end.signal, 'abort').length, 0);
  const aborted = pause(clock, 1e9, end.signal);
  end.abort();
  await aborted;
  await pause(clock, 1e9, end.signal);
});

test('retry() doubles its pause up to the limit, and gives up after the deadline', async () => {
  const clock = new ManualClock();
  const times: number[] = [];
  const options = { clock, pauseMs: 2, pauseMsMax: 8, deadline: 20, when: () => true };
  const failing = (): never => {
    throw new Error(`attempt ${times.push(clock.now())}`);
  };
  await Promise.all([assert.rejects(retry(options, failing), /attempt 5/), pass(clock, 30)]);
  assert.deepEqual(times, [0, 2, 6, 14, 22]);
  await assert.rejects(retry({ ...options, deadline: 1e9, when: () => false }, failing), /6/);
});

test('withTimeout() aborts the work and rejects without waiting for it', async () => {
  const clock = new ManualClock();
  let given: AbortSignal | undefined;
  const endless = withTimeout({ clock, timeoutMs: 10 }, (signal) => {
    given = signal;
    return new Promise(() => {});
  });
  await Promise.all([assert.rejects(endless, { code: 'timeout' }), pass(clock, 10)]);
  assert.equal(given?.aborted, true);
  assert.equal(await withTimeout({ clock, timeoutMs: 10 }, () => Promise.resolve(7)), 7);
});
