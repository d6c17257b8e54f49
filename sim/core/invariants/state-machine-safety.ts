import type { MachineKind } from '../machine-kind.ts';
import { hashEntry } from '../mirror.ts';
import { type Invariant, Violation } from '../watch.ts';

/**
 * Invariant I5, State Machine Safety (Raft figure 3): all nodes apply the same entries in the same
 * order, and reach the same state. A node applies only committed entries. Just before it applies an
 * entry, its database must equal the one that the leader had when it created the entry.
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
