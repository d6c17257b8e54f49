import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { silentLogger } from '../../base/pure/logger.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { Cleaning } from './cleaning.ts';
import type { MakingParts } from './making.ts';

test('stop() during a check prevents further checks', async ({ mock }) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  const isConnected = mock.fn(() => true);
  const parts = {
    clock: SYSTEM_CLOCK,
    node: { isConnected },
    followed: { unfinished: [{ id: 2, maker: 'b' }] },
  };
  const cleaning = new Cleaning(parts as unknown as MakingParts, silentLogger);
  cleaning.look();
  mock.timers.runAll();
  cleaning.stop();
  await setImmediate();
  mock.timers.tick(60_000);
  assert.equal(isConnected.mock.callCount(), 1);
});

test('a cleanup that fails does not block the cleanup of other databases', async ({ mock }) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  const reopened: number[] = [];
  const reopen = (by: number): Promise<number> =>
    by === 4 ? Promise.reject(new Error('no leader')) : Promise.resolve(reopened.push(by));
  const parts = {
    clock: SYSTEM_CLOCK,
    node: { isConnected: () => false },
    table: { change: () => Promise.resolve() },
    catchUp: () => Promise.resolve(),
    followed: {
      unfinished: [4, 5].map((id) => ({ id, maker: '', replaces: id - 2 })),
      get: () => ({ record: { name: null }, group: { reopen } }),
    },
  };
  const cleaning = new Cleaning(parts as unknown as MakingParts, silentLogger);
  cleaning.look();
  for (let check = 0; check < 2; check++) {
    mock.timers.runAll();
    await setImmediate();
  }
  cleaning.stop();
  assert.deepEqual(reopened, [5]);
});
