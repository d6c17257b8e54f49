// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('history and undos give way to --keep-free, in their order', async () => {
  assert.match(await checkStories('keep-free/'), /given way/);
});
