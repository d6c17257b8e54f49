/** Runs stories without a deliberate bug, and prints their results. */

import { Randomness, STREAM } from '../common/random.ts';
import { MOVE_PHASES, PHASES, type Plan } from './plan.ts';
import { type Report, run, type RunOptions } from './run.ts';
import type { Story } from './story.ts';

/** Options of `soak`. */
export interface SoakOptions {
  readonly from: number;
  /** Each story gets `seeds` runs, or stories are drawn by their weight, so often or so long. */
  readonly extent:
    | { readonly seeds: number }
    | { readonly draws: number }
    | { readonly seconds: number };
  readonly untilFailure: boolean;
  readonly planOf: (story: Story, seed: number) => Plan;
}

/** Runs many seeds, and prints what happened in them. Returns whether all promises held. */
export async function soak(stories: readonly Story[], options: SoakOptions): Promise<boolean> {
  const counts = new Map([...PHASES, ...MOVE_PHASES].map((phase) => [`crash in ${phase}`, 0]));
  const add = (name: string, count: number): void =>
    void counts.set(name, (counts.get(name) ?? 0) + count);
  let seeds = 0;
  let ranMs = 0;
  let isWell = true;
  for (const [story, seed] of runsOf(stories, options)) {
    const report = await run(story, options.planOf(story, seed), options);
    show(story, seed, report);
    isWell &&= report.violations.length === 0;
    if (!isWell && options.untilFailure) return false;
    seeds++;
    ranMs += report.ranMs;
    for (const [name, count] of Object.entries(report.counts)) add(name, count);
    for (const name of new Set(report.violations.map(({ invariant }) => invariant)))
      add(`seeds that broke "${name}"`, 1);
  }
  const hours = (ranMs / 3_600_000).toFixed(2);
  console.log(`${seeds} seeds from ${options.from}, ${hours} simulated hours`);
  for (const name of [...counts.keys()].sort())
    console.log(`  ${name.padEnd(32)} ${counts.get(name)}`);
  return isWell;
}

/** Prints a plan and runs it twice. Returns whether all promises held, with the same trace. */
export async function runTwice(story: Story, plan: Plan, options: RunOptions): Promise<boolean> {
  console.log(JSON.stringify(plan));
  const report = await run(story, plan, options);
  show(story, plan.seed, report);
  const again = await run(story, plan, { ...options, print: null });
  if (again.hash === report.hash) return report.violations.length === 0;
  console.error('The run is not deterministic: a second one had another trace');
  return false;
}

function* runsOf(
  stories: readonly Story[],
  { from, extent }: SoakOptions,
): Generator<readonly [Story, number]> {
  if ('seeds' in extent) {
    for (let seed = from; seed < from + extent.seeds; seed++)
      for (const story of stories) yield [story, seed];
    return;
  }
  const weighted = stories.flatMap((story) => Array<Story>(story.weight).fill(story));
  const draw = new Randomness(from).stream(STREAM.setup, 0);
  const endMs = 'seconds' in extent ? performance.now() + extent.seconds * 1000 : Infinity;
  const endSeed = 'draws' in extent ? from + extent.draws : Infinity;
  for (let seed = from; seed < endSeed && performance.now() < endMs; seed++)
    yield [draw.pick(weighted), seed];
}

/** Prints the first violation of each invariant, after the options that repeat the run. */
function show({ name }: Story, seed: number, { violations }: Report): void {
  const shown = new Set<string>();
  for (const { invariant, atMs, message } of violations) {
    if (shown.has(invariant)) continue;
    shown.add(invariant);
    const seconds = (atMs / 1000).toFixed(3);
    console.log(`--story ${name} --seed ${seed}, ${seconds} s, ${invariant}: ${message}`);
  }
}
