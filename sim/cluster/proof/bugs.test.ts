// Tier: long

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';

import { ALL_BUGS } from './bug-sources.ts';
import { controlsOf, trialOf } from './bug-trials.ts';
import { startProvers } from './provers.suite.ts';
import { isUnitTest, optionsOf } from './trial.ts';

/** A short story that passes after all bugs of a process, unless one of them has stayed on. */
const LAST_CONTROL = { story: 'blobs/pushes', seed: 1, bug: null };

const provers = startProvers('switches');
const trials = Object.keys(ALL_BUGS).map(trialOf);

describe('a deliberate bug is found', { concurrency: true }, () => {
  for (const [at, trial] of trials.entries())
    test(String(trial.bug), async () => {
      const { failure } = await provers[at % provers.length].run(trial);
      assert(
        failure !== null,
        `${optionsOf(trial)} misses it. Name seed 2 or 3, or write a script.`,
      );
    });
});

describe('a run without a bug passes', { concurrency: true }, () => {
  // Seed 1 of each story runs in stories.test.ts, and each unit test runs by itself.
  const controls = controlsOf(trials).filter(({ story, seed }) => seed > 1 && !isUnitTest(story));
  for (const [at, control] of [...controls, ...provers.map(() => LAST_CONTROL)].entries())
    test(optionsOf(control), async () => {
      const { failure } = await provers[at % provers.length].run(control);
      assert.equal(failure, null);
    });
});
