import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Serial, SerialByKey } from './serial.ts';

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

test('SerialByKey delays only the steps of the same key, and then forgets the key', async () => {
  const serials = new SerialByKey<string>();
  const first = Promise.withResolvers<void>();
  const ran: string[] = [];
  const run = (key: string) => serials.run(key, () => Promise.resolve(ran.push(key)));
  const waiting = [serials.run('a', () => first.promise), run('a')];
  await run('b');
  assert.deepEqual([ran, serials.has('a'), serials.has('b')], [['b'], true, false]);
  first.resolve();
  await Promise.all(waiting);
  assert.deepEqual([ran, serials.has('a')], [['b', 'a'], false]);
});
