import assert from 'node:assert/strict';
import { test } from 'node:test';

import { unlessStuck } from './stuck.ts';

test('unlessStuck() gives up on a read that hangs, but takes one that has arrived', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const hanging = Promise.withResolvers<string>();
  const arrived = Promise.withResolvers<string>();
  const results = [hanging, arrived].map(({ promise }) => unlessStuck(promise));
  // After a stall, the event loop runs its timers before it delivers finished reads.
  t.mock.timers.tick(1000);
  t.mock.timers.tick(1000);
  arrived.resolve('answer');
  assert.deepEqual(await Promise.all(results), [null, 'answer']);
});

test('unlessStuck() hides only the errors of an ended or foreign process', async () => {
  const failed = (code: string) => Promise.reject(Object.assign(new Error(code), { code }));
  for (const code of ['ENOENT', 'ESRCH', 'EACCES', 'EPERM'])
    assert.equal(await unlessStuck(failed(code)), null);
  await assert.rejects(unlessStuck(failed('EMFILE')), { code: 'EMFILE' });
});
