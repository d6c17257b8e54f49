import type { MachineKind } from './machine-kind.ts';
import { modelKind } from './model-machine.ts';
import type { Mutation } from './mutations.ts';
import type { Setup } from './plan.ts';
import { sqliteKind } from './sqlite-machine.ts';

/**
 * Selects the state machine to simulate: a simplified model, or real SQLite. If `mutation` is not
 * null, it describes a deliberate bug to inject.
 */
export function kindOf(machine: Setup['machine'], mutation: Mutation | null): MachineKind {
  if (machine === 'model') return modelKind(mutation?.breaks ?? null);
  return sqliteKind((versions) => mutation?.pages?.(versions));
}
