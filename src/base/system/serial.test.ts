import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Serial } from './serial.ts';

test('Serial runs a step when the one before it has ended, also by a failure', async () => {
  const serial = new Serial();
  const first = Promise.withResolvers<void>();
  let runs = 0;
  const failed = serial.run(() => first.promise);
  const second = serial.run(() => ++runs);
  await new Promise(setImmediate);
  assert.equal(runs, 0);
  assert.ok(!serial.isIdle);
  first.reject(new Error('first'));
  await serial.idle;
  assert.ok(serial.isIdle);
  assert.equal(await second, 1);
  await assert.rejects(failed, /first/);
});
