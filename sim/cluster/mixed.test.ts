// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from './search/checks.suite.ts';

test('clients, operators and clusters keep their promises under random faults', async () => {
  const counts = await checkStories('mixed,eras,teams,lifecycle');
  assert.match(counts, /app move done.*histories of names judged/s);
});
