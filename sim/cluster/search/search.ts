/** `--bugs`: shows that each deliberate bug breaks a promise in the story that it names. */

import type { Bug } from '../bug.ts';
import { ALL_BUGS } from './bug-sources.ts';
import { installSwitches } from './switches.ts';
import type { Failure, Trial } from './trials.ts';

/** Returns bugs by name, sorted by their stories. */
export function selectBugs(isWanted: (name: string) => boolean): ReadonlyMap<string, Bug> {
  const wanted = Object.entries(ALL_BUGS).filter(([name]) => isWanted(name));
  return new Map([...Map.groupBy(wanted, ([, { story }]) => story).values()].flat());
}

/**
 * Searches for bugs, and prints a line for each. Returns whether all were found, and no run has
 * failed without a bug. Call it once, and before anything has imported `src`.
 */
export async function searchBugs(
  bugs: ReadonlyMap<string, Bug>,
  range: Pick<Trial, 'from' | 'seeds'>,
): Promise<boolean> {
  const switched = installSwitches(bugs);
  const { firstFailure } = await import('./trials.ts');
  const finder = new BugFinder((trial) => firstFailure(trial, switched));
  let found = 0;
  for (const [bug, { story }] of bugs) {
    const startedMs = performance.now();
    const failure = await finder.find({ ...range, story, bug });
    if (failure !== null) found++;
    const result = failure === null ? `MISSED by ${range.seeds} seeds` : describe(failure);
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    console.log(`${bug.padEnd(64)} ${seconds.padStart(5)} s  ${story}, ${result}`);
  }
  for (const [run, failure] of finder.controls)
    if (failure !== null) console.log(`${run} fails without a bug: ${failure.message}`);
  const totalSeconds = Math.round(process.uptime());
  console.log(`${found} of ${bugs.size} deliberate bugs found in ${totalSeconds} s`);
  return found === bugs.size && finder.controls.values().every((failure) => failure === null);
}

/** Finds seeds that fail with a bug, and pass without it. */
export class BugFinder {
  /** The result of each run without a bug, by its options. */
  readonly controls: Map<string, Failure | null> = new Map();
  readonly #firstFailure: (trial: Trial) => Promise<Failure | null>;

  constructor(firstFailure: (trial: Trial) => Promise<Failure | null>) {
    this.#firstFailure = firstFailure;
  }

  async find(trial: Trial): Promise<Failure | null> {
    const end = trial.from + trial.seeds;
    for (let { from } = trial; from < end;) {
      const failure = await this.#firstFailure({ ...trial, from, seeds: end - from });
      if (failure === null || (await this.#isHealthy(trial.story, failure.seed))) return failure;
      from = failure.seed + 1;
    }
    return null;
  }

  async #isHealthy(story: string, seed: number): Promise<boolean> {
    const run = `--story ${story} --seed ${seed}`;
    if (!this.controls.has(run))
      this.controls.set(run, await this.#firstFailure({ story, bug: null, from: seed, seeds: 1 }));
    return this.controls.get(run) === null;
  }
}

function describe({ seed, message }: Failure): string {
  return `seed ${seed}, ${message.replaceAll(/\s+/g, ' ').slice(0, 70)}`;
}
