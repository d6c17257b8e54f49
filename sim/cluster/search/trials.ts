/** Runs the story of a deliberate bug, with the bug or without it. */

import { fileURLToPath } from 'node:url';

import { run } from '../run.ts';
import { storyNamed } from '../stories/all.ts';
import { planOf } from '../story.ts';
import { simulate } from './simulate.ts';
import { switchOn } from './switches.ts';

const SIDECAR = fileURLToPath(new URL('../../sidecar/main.ts', import.meta.url));

/** Consecutive seeds of a story. */
export interface Trial {
  /** A story of whole nodes, `sidecar/one`, `sidecar/all`, or the path of a unit test. */
  readonly story: string;
  readonly bug: string | null;
  readonly from: number;
  readonly seeds: number;
}

/** The first broken promise of a trial. */
export interface Failure {
  readonly seed: number;
  readonly message: string;
}

/** Runs a trial until a seed fails. A bug that is not `switched` gets a process of its own. */
export async function firstFailure(
  trial: Trial,
  switched: ReadonlySet<string>,
): Promise<Failure | null> {
  const { bug, from, seeds } = trial;
  if (trial.story.endsWith('.test.ts')) return runTest(trial);
  const mode = /^sidecar\/(one|all)$/.exec(trial.story)?.[1];
  if (mode !== undefined) return runApart(trial, ['--only', mode], SIDECAR);
  if (bug !== null && !switched.has(bug))
    return runApart(trial, ['--story', trial.story, '--skip-views']);
  const story = storyNamed(trial.story);
  switchOn(bug);
  for (let seed = from; seed < from + seeds; seed++) {
    const plan = { skipsViews: true, ...planOf(story, seed) };
    const [first] = (await run(story, plan, { untilFailure: true })).violations;
    if (first !== undefined) return { seed, message: `${first.invariant}: ${first.message}` };
  }
  return null;
}

async function runApart(
  { bug, from, seeds }: Trial,
  args: readonly string[],
  main?: string,
): Promise<Failure | null> {
  const range = ['--from', `${from}`, '--seeds', `${seeds}`, '--until-failure'];
  const output = await simulate([...args, ...range], bug ?? '', main);
  const [, seed, message] = /^(?:--story \S+ --)?seed (\d+), (.*)$/m.exec(output) ?? [];
  if (message !== undefined) return { seed: Number(seed), message };
  if (/\d+ seeds from /.test(output)) return null;
  throw new Error(`The simulator did not finish with "${bug}": ${output}`);
}

async function runTest({ story, bug, from }: Trial): Promise<Failure | null> {
  const file = fileURLToPath(new URL(`../../../${story}`, import.meta.url));
  const output = await simulate([], bug ?? '', file);
  const message = /^not ok \d+ - (.*)$/m.exec(output)?.[1];
  if (message !== undefined) return { seed: from, message };
  if (/^# fail 0$/m.test(output)) return null;
  throw new Error(`${story} did not finish with "${bug}": ${output}`);
}
