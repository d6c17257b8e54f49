import type { Index, Term } from '../../../src/replication/raft/entry.ts';
import { type Invariant, Violation } from '../watch.ts';

/**
 * Invariant I18: a leader must apply the first entry of its term before it executes commands or
 * answers reads from its local state (consistency level `weak`). Until then, it may not have
 * applied all committed entries. A command would run on outdated state, and a read could miss
 * acknowledged writes.
 */
export function readyLeader(): Invariant {
  /** Maps each term to the cluster's commit index at the time that term's leader was elected. */
  const floors = new Map<Term, Index>();
  return {
    id: 'I18',
    onCore: (world, _node, { after }) => {
      if (after.role !== 'leader' || floors.has(after.term)) return;
      floors.set(after.term, world.globalLog.commit);
    },
    onExecute: (_world, node, { role, term, appliedTerm }) => {
      if (role === 'leader' && appliedTerm === term) return;
      throw new Violation(
        'I18',
        `${node.id} executes a command as ${role} of term ${term}, ` +
          `but its last applied entry has term ${String(appliedTerm)}`,
      );
    },
    onServed: (_world, node, { level, version, term }) => {
      const floor = floors.get(term) ?? 0;
      if (level !== 'weak' || version >= floor) return;
      throw new Violation(
        'I18',
        `${node.id} answers a weak read in term ${term} from its state at index ` +
          `${version}, but entry ${floor} was committed before its election`,
      );
    },
  };
}
