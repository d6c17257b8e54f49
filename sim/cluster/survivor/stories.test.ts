// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('the archive serves a survivor that missed its start, or has damaged pages', async () => {
  assert.match(await checkStories('survivor/,scrub/resume'), /recoveries/);
});
