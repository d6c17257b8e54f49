// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { DRILLS } from './drills/plans.ts';
import { simulate } from './find-bug.ts';

test('no drill breaks a promise', async () => {
  const output = await simulate(['--drills', '--from', '1', '--seeds', `${DRILLS.length}`]);
  assert.match(output, /^\d+ seeds from/);
  assert.match(output, /crash in restore staging +[1-9]/);
});
