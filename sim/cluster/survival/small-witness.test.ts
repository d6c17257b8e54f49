// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a witness without room slows the writer, or the status says what is at risk', async () => {
  const names = ['small-slow', 'small-stopped', 'small-fork', 'warned-files'];
  const counts = await checkStories(names.map((name) => `survival/${name}`).join());
  assert.match(counts, /databases excused.*databases read.*alarms raised +2.*shrunk +2/s);
});
