/** Parts of plans for tests. */

import {
  type ConsistentState,
  NO_PREFERENCE,
  type OwnState,
  type OwnSubject,
  type RecoveryPlan,
} from '../../cluster/databases/recovery-plan.ts';

/** Returns a plan without an archive and without flags, unless `fields` has them. */
export function planOf(fields: Partial<RecoveryPlan>): RecoveryPlan {
  return { own: [], comparison: null, preference: NO_PREFERENCE, keepsUnproven: false, ...fields };
}

/** Returns a subject whose first group has its consistent state now. */
export function ownSubject(kind: OwnSubject['kind'], name: string, group: number): OwnSubject {
  return { kind, name, lineage: group, group, state: stateOf({ group }) };
}

/** Returns a state of the time 1000. Each group is at the index 10, unless it says otherwise. */
export function stateOf(first: Partial<OwnState>, ...files: Partial<OwnState>[]): ConsistentState {
  const common = {
    group: 1,
    index: 10,
    token: null,
    isCurrent: true,
    name: '',
    settings: {},
    isFirst: true,
    begins: 0,
  };
  const end = { index: 10, digest: 'end' };
  return {
    states: [{ ...common, ...first }, ...files.map((file) => ({ ...common, ...file }))],
    clockMs: 1000,
    sum: 0,
    isMovedIn: true,
    end,
  };
}
