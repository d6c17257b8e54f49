import { type Invariant, Violation } from '../watch.ts';

/** How many of the newest committed entries are checked. Older ones were checked earlier. */
const DEPTH = 2000;

/**
 * I4, Leader Completeness (Raft figure 3): a new leader has all entries committed in earlier terms.
 * Later terms are excluded, because a paused node may learn of its election late.
 */
export function leaderCompleteness(): Invariant {
  return {
    id: 'I4',
    onCore: (world, node, { before, after }) => {
      if (after.role !== 'leader' || (before?.role === 'leader' && before.term === after.term)) {
        return;
      }
      const { committed, commit } = world.truth;
      for (let index = commit; index > Math.max(0, commit - DEPTH); index--) {
        const { term, decidedIn } = committed[index - 1] ?? { term: 0, decidedIn: 0 };
        if (decidedIn >= after.term || node.handed.holds(index, term)) continue;
        throw new Violation(
          'I4',
          `Leader Completeness: ${node.id} leads term ${after.term} without entry ${index} of ` +
            `term ${term}; it has term ${String(node.handed.termAt(index))} there, its log ends ` +
            `at ${node.handed.last}, and the commit index is ${commit}`,
        );
      }
    },
  };
}
