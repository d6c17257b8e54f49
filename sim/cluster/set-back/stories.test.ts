// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a cluster refuses writes if it was set back under its archive, and only then', async () => {
  assert.match(await checkStories('set-back/'), /set-backs ended/);
});
