// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('the archive, backups and forks have the large files of a volume', async () => {
  assert.match(await checkStories('volume/whole'), /clusters restored/);
});
