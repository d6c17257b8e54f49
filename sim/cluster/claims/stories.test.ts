// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('claims keep their files through deletions, faults and the loss of Kubernetes', async () => {
  assert.match(await checkStories('claims,claims/'), /Kubernetes replaced.*deletions undone/s);
});
