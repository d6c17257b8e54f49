// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a standby that is far behind serves everything after the loss of a minority', async () => {
  const names = ['slow', 'asleep', 'restarts', 'in-turn', 'handover', 'restore', 'five'];
  const counts = await checkStories(names.map((name) => `survival/${name}`).join());
  assert.match(counts, /fork done.*load done.*restore done.*volumes compared +7/s);
});
