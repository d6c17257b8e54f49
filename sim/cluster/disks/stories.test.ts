// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a node with a sick disk hands over, unless all disks are slow', async () => {
  const counts = await checkStories('disks/hang-leader,disks/crawl-application,disks/crawl-all');
  assert.match(counts, /crawl of all.*crawl of application.*hang of leader/s);
});
