// Tier: long

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';

import { selectStories, STORIES } from '../stories/all.ts';
import { EXPECTED_COUNTS } from './expected-counts.ts';
import { startProvers } from './provers.suite.ts';
import { optionsOf, type Outcome } from './trial.ts';

const provers = startProvers('plain');
const outcomes = new Map<string, Promise<Outcome>>();

/** Runs a story when the first test asks for it, so that `--test-name-pattern` runs no others. */
function outcomeOf(story: string): Promise<Outcome> {
  const prover = provers[outcomes.size % provers.length];
  const outcome = outcomes.get(story) ?? prover.run({ story, seed: 1, bug: null });
  outcomes.set(story, outcome);
  return outcome;
}

describe('a story keeps all promises', { concurrency: true }, () => {
  for (const { name } of STORIES)
    test(optionsOf({ story: name, seed: 1 }), async () => {
      assert.equal((await outcomeOf(name)).failure, null);
    });
});

describe('the subject of some stories happens in them', () => {
  for (const { stories, some = [], exactly = {} } of EXPECTED_COUNTS)
    test(stories, async () => {
      const ended = await Promise.all(selectStories(stories).map(({ name }) => outcomeOf(name)));
      const counts = ended.flatMap((outcome) => Object.entries(outcome.counts));
      const sumOf = (text: string): number =>
        counts.reduce((sum, [name, count]) => (name.includes(text) ? sum + count : sum), 0);
      for (const text of some) assert(sumOf(text) > 0, `No story has counted "${text}"`);
      for (const [text, count] of Object.entries(exactly)) assert.equal(sumOf(text), count, text);
    });
});
