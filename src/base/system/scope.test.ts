import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../pure/errors.ts';
import { recordingLogger } from '../pure/logger.suite.ts';
import { ManualClock } from '../pure/manual-clock.ts';
import { isTransient, nullIf } from './failures.ts';
import { Scope, UNEXPECTED_FAILURE } from './scope.ts';

const NO_LEADER = new QuorliteError('no-leader', 'no leader');

function setUp() {
  const clock = new ManualClock();
  const lines: string[] = [];
  const times: number[] = [];
  const note = (): void => void times.push(clock.now());
  return { clock, lines, times, note, scope: new Scope({ clock, logger: recordingLogger(lines) }) };
}

test('stop() ends timers, repeats and pauses, also those that begin later', async () => {
  const { clock, scope, times, note } = setUp();
  scope.every(10, note);
  scope.after(30, note);
  // tidy-allow words: this is the test of the pause, on a manual clock
  const sleeping = scope.sleep(1000);
  clock.advance(25);
  scope.stop();
  scope.alarm(note).set(1);
  clock.advance(100);
  await sleeping;
  assert.deepEqual(times, [10, 20]);
  assert.equal(scope.signal.reason.code, 'stopping');
});

test('child() stops with the first reason of its parent, and does not stop the parent', () => {
  const { scope } = setUp();
  const child = scope.child();
  scope.child().stop();
  assert.ok(!scope.isStopped && !child.isStopped);
  scope.stop('first');
  scope.stop('second');
  assert.equal(child.signal.reason, 'first');
  assert.equal(scope.child().signal.reason, 'first');
});

test('an alarm keeps its time with set(), and changes it with reset()', () => {
  const { clock, scope, times, note } = setUp();
  const alarm = scope.alarm(note);
  alarm.set(10);
  alarm.set(5);
  clock.advance(20);
  assert.ok(!alarm.isSet);
  alarm.set(5);
  alarm.reset(10);
  clock.advance(20);
  assert.deepEqual(times, [10, 30]);
});

test('retry() backs off after expected failures, until the scope stops', async () => {
  const { clock, scope, times, note } = setUp();
  const pauses = { pauseMs: 1, pauseMsMax: 4 };
  const attempt = (): never => {
    note();
    throw NO_LEADER;
  };
  await assert.rejects(scope.retry(pauses, 'timeout', attempt), NO_LEADER);
  const retrying = scope.retry(pauses, isTransient, attempt);
  while (clock.now() < 12) {
    clock.advance(1);
    await new Promise(setImmediate);
  }
  scope.stop();
  await assert.rejects(retrying, NO_LEADER);
  assert.deepEqual(times, [0, 0, 1, 3, 7, 11]);
});

test('insist() logs an unexpected failure, and tries again', async () => {
  const { clock, scope, lines } = setUp();
  const errors = [NO_LEADER, new TypeError('x')];
  const insisting = scope.insist({ pauseMs: 1, pauseMsMax: 1 }, isTransient, () => {
    const error = errors.pop();
    return error === undefined ? Promise.resolve() : Promise.reject(error);
  });
  while (clock.now() < 2) {
    await new Promise(setImmediate);
    clock.advance(1);
  }
  await insisting;
  assert.deepEqual(errors, []);
  assert.equal(lines.length, 1);
});

test('tolerate() logs only a failure that was not named, and only once', () => {
  const { scope, lines } = setUp();
  const handle = scope.tolerate('no-leader');
  scope.stop(new Error('closed'));
  for (const error of [NO_LEADER, scope.signal.reason, new TypeError('x'), new TypeError('x')])
    assert.equal(handle(error), null);
  assert.equal(lines.length, 1);
  assert.ok(lines[0]?.startsWith(`error ${UNEXPECTED_FAILURE} {"problem":"internal-error"`));
  assert.match(lines[0] ?? '', /"reason":"x"/);
});

test('nullIf() throws a failure that was not named', () => {
  assert.equal(nullIf(isTransient)(NO_LEADER), null);
  assert.throws(() => nullIf('timeout')(NO_LEADER), NO_LEADER);
});
