// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('increments of main.state survive faults, and all readers understand them', async () => {
  assert.match(await checkStories('checkpoints/'), /checkpoints: interrupted/);
});
