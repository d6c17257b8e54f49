import type { MachineKind } from '../machine-kind.ts';
import { hashEntry } from '../mirror.ts';
import { type Invariant, Violation } from '../watch.ts';

/**
 * I5, State Machine Safety (Raft figure 3): all nodes apply the same entry at each index. They
 * apply only committed entries, in order, each to its base state, and reach the same state.
 */
export function stateMachineSafety(kind: Pick<MachineKind, 'baseOf' | 'digestOf'>): Invariant {
  return {
    id: 'I5',
    onApply: ({ truth }, node, { entries, after, through, before, digest }) => {
      let last = after;
      let state = before;
      for (const entry of entries) {
        if (entry.index <= last || entry.index > through) {
          throw new Violation(
            'I5',
            `State Machine Safety: ${node.id} applies entry ${entry.index} after entry ` +
              `${last}, in a range that ends at ${through}`,
          );
        }
        last = entry.index;
        const decidedIn = Math.max(entry.term, node.core?.term ?? 0);
        const decided = { term: entry.term, hash: hashEntry(entry), decidedIn };
        truth.decide(entry.index, decided, node.id);
        const base = kind.baseOf(entry.data);
        if (base !== state) {
          throw new Violation(
            'I5',
            `State Machine Safety: ${node.id} applies entry ${entry.index}, created for ` +
              `state ${base}, to state ${state}`,
          );
        }
        state = kind.digestOf(entry.data);
        truth.lead(entry.index, state);
      }
      if (state === digest) return;
      throw new Violation(
        'I5',
        `State Machine Safety: ${node.id} has digest ${digest} at index ${through} ` +
          `instead of ${state}`,
      );
    },
  };
}
