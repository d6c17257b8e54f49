import assert from 'node:assert/strict';
import { test } from 'node:test';

import { listTests } from './tiers.ts';
import { TURNS, waitingFiles } from './turns.ts';

test('only long files take turns', () => {
  const tiers = new Map(listTests('').map(({ path, tier }) => [path, tier]));
  for (const file of TURNS.flat()) assert.equal(tiers.get(file), 'long', file);
});

test('each file runs once in any series of as many commits as there are turns', () => {
  const commits = TURNS.map((_, at) => 1003 + at);
  for (const file of TURNS.flat())
    assert.equal(commits.filter((commit) => !waitingFiles(commit).includes(file)).length, 1, file);
});
