/** The only file of the model that knows how `quorlite recover` is run, and what it prints. */

import type { RecoveryPlan } from '../../../src/cluster/databases/recovery-plan.ts';
import { linesOf, type PlanLine } from '../../../src/node/recovery/plan-lines.ts';
import type { Machine } from '../machine.ts';
import { runRecover } from '../recover.ts';
import type { World } from '../world.ts';

export type { PlanLine };

/** Returns the line about a volume or a database, if the command has printed one. */
export type PrintedPlan = (kind: PlanLine['kind'], name: string) => PlanLine | undefined;

/** Runs the command without an archive. Returns the first plan that it prints, or its refusal. */
export async function recoverCopy(
  world: World,
  machine: Machine,
  acceptsLoss: boolean,
): Promise<PrintedPlan | string> {
  let printed: readonly PlanLine[] | undefined;
  const onPlan = (plan: RecoveryPlan): void => void (printed ??= linesOf(plan));
  const refusal = await runRecover(world, machine, { purpose: 'replace', acceptsLoss, onPlan });
  return (
    refusal ?? ((kind, name) => printed?.find((one) => one.kind === kind && one.name === name))
  );
}

/** Runs the command with `--dry-run`. */
export async function planCopy(world: World, machine: Machine): Promise<void> {
  await runRecover(world, machine, { purpose: 'replace', acceptsLoss: false, isDryRun: true });
}
