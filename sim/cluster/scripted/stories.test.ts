// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('no scripted fault breaks a promise', async () => {
  assert.match(await checkStories('script/'), /crash in restore staging +[1-9]/);
});
