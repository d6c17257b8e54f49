// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('an attached volume has one holder, and leaves its neighbors alone', async () => {
  assert.match(
    await checkStories('attach/'),
    /attach: ENOSPC.*attach: locked.*attach: undrop done/s,
  );
});
