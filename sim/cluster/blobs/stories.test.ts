// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('each node has the blobs that it needs, and deletes the others', async () => {
  assert.match(await checkStories('blobs/'), /blobs: damage.*blobs: freed.*volume undo done/s);
});
