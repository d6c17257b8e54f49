// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a node repairs its files by itself, and reports what it cannot', async () => {
  const counts = await checkStories(
    'scrub,scrub/alone,scrub/lost,scrub/removal,scrub/stopped,scrub/leave',
  );
  assert.match(counts, /scrub: everything read.*scrub: loss ended/s);
});
