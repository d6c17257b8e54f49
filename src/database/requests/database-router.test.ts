import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';

import { ManualClock } from '../../base/pure/manual-clock.ts';
import { moved } from '../state/failure.ts';
import { DatabaseRouter, type Names } from './database-router.ts';

test('DatabaseGate retries at a sealed database soon at first, and then less often', async () => {
  const clock = new ManualClock();
  const times: number[] = [];
  const use = (): Promise<never> => {
    times.push(clock.now());
    return Promise.reject(moved());
  };
  const names = { clock, target: () => ({ held: { use } }) } as unknown as Names;
  const refused = assert.rejects(new DatabaseRouter('a', names).compact(), { code: 'moved' });
  while (clock.now() < 6000) {
    await turn();
    clock.advance(5);
  }
  await refused;
  assert.deepEqual(times.slice(0, 3), [0, 5, 10]);
  assert.ok(times.length < 70, `${times.length} attempts`);
});
