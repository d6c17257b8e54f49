// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { countCommits } from '../../scripts/testing/commits.ts';
import { simulate } from './search/simulate.ts';

/** So many commits in a row search for all bugs. A turn takes about a minute of CPU. */
const TURNS = 20;

test('the deliberate bugs of this commit are found', async () => {
  const args = ['--bugs', '--turn', `${(countCommits() % TURNS) + 1}/${TURNS}`];
  const output = await simulate(args);
  const message = `npm run sim:cluster -- ${args.join(' ')}\n${output}`;
  assert.match(output, /^(\d+) of \1 deliberate bugs found in /m, message);
  assert.doesNotMatch(output, /fails without a bug/, message);
});
