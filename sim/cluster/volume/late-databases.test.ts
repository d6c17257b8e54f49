// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a restore leaves no database that the application has made meanwhile', async () => {
  assert.match(
    await checkStories('volume/late-creation,volume/late-revival'),
    /volume restore done/,
  );
});
