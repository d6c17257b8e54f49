/** `--bugs`: shows that each deliberate bug breaks a promise in the story that it names. */

import { bugNamed } from './bug-sources.ts';
import { Prover } from './prover.ts';
import { optionsOf, type Trial } from './trial.ts';

/** Returns the one run that must find a bug. */
export function trialOf(bug: string): Trial {
  const { story, seed = 1 } = bugNamed(bug);
  return { story, seed, bug };
}

/** Returns the runs without a bug that must pass, or else the trials would prove nothing. */
export function controlsOf(trials: readonly Trial[]): Trial[] {
  const controls = trials.map((trial) => [optionsOf(trial), { ...trial, bug: null }] as const);
  return [...new Map(controls).values()];
}

/**
 * Runs trials and their controls, and prints a line for each bug and each failed control. Returns
 * whether all bugs were found, and all controls have passed.
 */
export async function proveBugs(trials: readonly Trial[]): Promise<boolean> {
  using prover = new Prover('switches');
  let found = 0;
  for (const trial of trials) {
    const startedMs = performance.now();
    const { failure } = await prover.run(trial);
    if (failure !== null) found++;
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1).padStart(5);
    const result = failure?.replaceAll(/\s+/g, ' ').slice(0, 70) ?? 'MISSED';
    const run = `${trial.story}, seed ${trial.seed}`;
    console.log(`${String(trial.bug).padEnd(64)} ${seconds} s  ${run}, ${result}`);
  }
  console.log(`${found} of ${trials.length} deliberate bugs found`);
  let isSound = true;
  for (const control of controlsOf(trials)) {
    const { failure } = await prover.run(control);
    if (failure === null) continue;
    console.log(`${optionsOf(control)} fails without a bug: ${failure}`);
    isSound = false;
  }
  return isSound && found === trials.length;
}
