import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { silentLogger } from '../base/logger.ts';
import { Cleaning } from './cleaning.ts';
import type { MakingParts } from './making.ts';

test('stop() during a check prevents further checks', async ({ mock }) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  const isConnected = mock.fn(() => true);
  const parts = { node: { isConnected }, followed: { unfinished: [{ id: 2, maker: 'b' }] } };
  const cleaning = new Cleaning(parts as unknown as MakingParts, silentLogger);
  cleaning.look();
  mock.timers.runAll();
  cleaning.stop();
  await setImmediate();
  mock.timers.tick(60_000);
  assert.equal(isConnected.mock.callCount(), 1);
});
