import type { MachineKind } from './machine-kind.ts';
import { modelKind } from './model-machine.ts';
import type { Mutation } from './mutations.ts';
import type { Setup } from './plan.ts';
import { sqliteKind } from './sqlite-machine.ts';

/** Selects the model or the SQLite state machine, and injects the bug of `mutation`, if any. */
export function kindOf(machine: Setup['machine'], mutation: Mutation | null): MachineKind {
  if (machine === 'model') return modelKind(mutation?.breaks ?? null);
  return sqliteKind((versions) => mutation?.pages?.(versions));
}
