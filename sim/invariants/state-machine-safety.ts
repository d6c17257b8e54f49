import type { MachineKind } from '../machine-kind.ts';
import { hashEntry } from '../mirror.ts';
import { type Invariant, Violation } from '../watch.ts';

/**
 * I5, State Machine Safety (Raft figure 3): all nodes apply the same entry at each index, in order,
 * and reach the same state. An entry must be committed, and must be applied to the same database
 * state on which the leader created it.
 */
export function stateMachineSafety(kind: Pick<MachineKind, 'baseOf' | 'digestOf'>): Invariant {
  return {
    id: 'I5',
    onApply: ({ globalLog }, node, { entries, after, through, before, digest }) => {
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
        const committedInTerm = Math.max(entry.term, node.core?.term ?? 0);
        const decided = { term: entry.term, hash: hashEntry(entry), committedInTerm };
        globalLog.recordCommit(entry.index, decided, node.id);
        const base = kind.baseOf(entry.data);
        if (base !== state) {
          throw new Violation(
            'I5',
            `State Machine Safety: ${node.id} applies entry ${entry.index}, which expects ` +
              `digest ${base}, to a database with digest ${state}`,
          );
        }
        state = kind.digestOf(entry.data);
        globalLog.recordDigest(entry.index, state);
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
