// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('the past of a volume can be reached after a wrong clock', async () => {
  assert.match(
    await checkStories('volume/cold-start,volume/repeated-time,volume/slow-clock'),
    /volume time refused/,
  );
});
