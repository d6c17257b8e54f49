/**
 * Chooses the long test files that fit into CI's budget. The choice depends on stored times and
 * not on a clock, so a commit runs the same files on every machine.
 */

import { type CpuSeconds, divideByTime, secondsOf } from './cpu-seconds.ts';

/** The CPU time of all long files in one run. With the other steps, two cores need 30 minutes. */
export const BUDGET_SECONDS: number = 40 * 60;

/** Files up to this CPU time always run. */
const SHORT_SECONDS_MAX = 10;

/** Each slow file runs at one of this many consecutive commits, whatever they change. */
export const TURNS = 19;

/** What the choice depends on. */
export interface BudgetFacts {
  readonly times: CpuSeconds;
  /** The files that cover the change, the closest first. */
  readonly covering: readonly string[];
  /** The number of the commit, which decides the turn. */
  readonly commit: number;
}

/**
 * Returns the files that run: the short ones, those that cover the change, and then the others in
 * turn. One turn is reserved, because wide changes would otherwise leave some files out for good.
 */
export function chooseWithinBudget(
  files: readonly string[],
  { times, covering, commit }: BudgetFacts,
): ReadonlySet<string> {
  const { short = [], slow = [] } = Object.groupBy(files, (file) =>
    secondsOf([file], times) <= SHORT_SECONDS_MAX ? 'short' : 'slow',
  );
  const turns = divideByTime(slow, TURNS, times);
  const turn = commit % TURNS;
  const reserved = turns.slice(turn, turn + 1).flat();
  const following = [...turns.slice(turn + 1), ...turns.slice(0, turn)].flat();
  const chosen = new Set([...short, ...reserved]);
  for (const file of [...covering, ...following])
    if (secondsOf([...chosen, file], times) <= BUDGET_SECONDS) chosen.add(file);
  return chosen;
}
