import { type Invariant, Violation } from '../watch.ts';

/** A new leader's log is checked for at most this many of the newest committed entries. */
const DEPTH = 2000;

/**
 * I4, Leader Completeness (Raft figure 3): a new leader has all entries committed in earlier terms.
 * It may lack entries committed in later terms, because a paused node may learn that it won an
 * election only after another leader has replaced it.
 */
export function leaderCompleteness(): Invariant {
  return {
    id: 'I4',
    onCore: (world, node, { before, after }) => {
      if (after.role !== 'leader' || (before?.role === 'leader' && before.term === after.term)) {
        return;
      }
      const { committed, commit } = world.globalLog;
      for (let index = commit; index > Math.max(0, commit - DEPTH); index--) {
        const { term, committedInTerm } = committed[index - 1] ?? { term: 0, committedInTerm: 0 };
        if (committedInTerm >= after.term || node.submitted.holds(index, term)) continue;
        throw new Violation(
          'I4',
          `Leader Completeness: ${node.id} leads term ${after.term} without entry ${index} of ` +
            `term ${term}; it has term ${String(node.submitted.termAt(index))} there, ` +
            `its log ends at ${node.submitted.last}, and the commit index is ${commit}`,
        );
      }
    },
  };
}
