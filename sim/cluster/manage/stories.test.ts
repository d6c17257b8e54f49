// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('volumes are made, forked, dropped and brought back whole', async () => {
  const counts = await checkStories(
    'manage,manage/backups,manage/races,manage/guards,manage/copied-files,manage/witness',
  );
  assert.match(counts, /fault .*guards met.*restores side by side/s);
});
