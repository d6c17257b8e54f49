// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('background work catches up after a restart, and no lost team holds up another', async () => {
  const counts = await checkStories('background/sinks,background/kill');
  assert.match(counts, /progress checked after a restart.*checked while a team is down/s);
});
