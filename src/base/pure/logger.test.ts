import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LogLimit } from './logger.ts';
import { ManualClock } from './manual-clock.ts';

test('LogLimit allows one line per interval and subject', () => {
  const clock = new ManualClock();
  const limit = new LogLimit(clock, 100);
  assert.ok(limit.allows('a'));
  clock.pass(99);
  assert.ok(!limit.allows('a'));
  assert.ok(limit.allows('b'));
  clock.pass(1);
  assert.ok(limit.allows('a'));
  assert.ok(!limit.allows('b'));
});

test('LogLimit allows a line with a new reason, or about a forgotten subject', () => {
  const limit = new LogLimit(new ManualClock(), Infinity);
  assert.ok(limit.allows('a', 'full'));
  assert.ok(limit.allows('a', 'slow'));
  assert.ok(!limit.allows('a', 'slow'));
  limit.forget('a');
  assert.ok(limit.allows('a', 'slow'));
});
