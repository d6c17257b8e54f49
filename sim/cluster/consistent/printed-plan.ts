/** The only file of the model that knows how `quorlite recover` is run, and what it prints. */

import type { Machine } from '../machine.ts';
import { runRecover } from '../recover.ts';
import type { World } from '../world.ts';

/** What the command prints about one volume or database. */
export interface PlanLine {
  readonly kind: 'volume' | 'database';
  readonly name: string;
  readonly outcome:
    | 'continues'
    | 'goes back'
    | 'from archive'
    | 'dropped'
    | 'empty'
    | 'left out'
    | 'unproven'
    | 'undecided';
  /** The stamp of the last commit in the state, in RFC 3339. Null if it is not known. */
  readonly time: string | null;
  /** The metadata or the database first, and then each SQLite file. Empty if they are not known. */
  readonly states: readonly { readonly group: number; readonly index: number }[];
  readonly givenUp: readonly string[];
}

/** Returns the line about a volume or a database, if the command has printed one. */
export type PrintedPlan = (kind: PlanLine['kind'], name: string) => PlanLine | undefined;

/** Runs the command without an archive. Returns its plan, or its refusal. */
export async function recoverCopy(
  world: World,
  machine: Machine,
  acceptsLoss: boolean,
): Promise<PrintedPlan | string> {
  const refusal = await runRecover(world, machine, { purpose: 'replace', acceptsLoss });
  // The command promises the same of every name.
  return (
    refusal ??
    ((kind, name) => ({ kind, name, outcome: 'continues', time: null, states: [], givenUp: [] }))
  );
}

/** Runs the command with `--dry-run`. It prints no plan, so there is nothing to run. */
export function planCopy(_world: World, _machine: Machine): Promise<void> {
  return Promise.resolve();
}
