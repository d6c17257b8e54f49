import { type Invariant, Violation } from '../watch.ts';

/**
 * Invariant I3, Log Matching (Raft figure 3): if two logs have an entry with the same index and
 * term, they are identical up to that entry. Each written entry is compared with the first entry
 * that any node wrote with that index and term.
 */
export function logMatching(): Invariant {
  return {
    id: 'I3',
    onWrite: (world, node, { write }) => {
      const { entries, installed } = write;
      const first = entries[0];
      if (first === undefined) return;
      let previous =
        installed !== null && first.index === installed.index + 1
          ? installed.term
          : node.submitted.termAt(first.index - 1);
      for (const entry of entries) {
        if (previous === null) {
          throw new Violation(
            'I3',
            `Log Matching: ${node.id} writes entry ${entry.index} after a gap: its log ends at ` +
              `${node.submitted.last}`,
          );
        }
        world.globalLog.recordEntry(entry, previous, node.id);
        previous = entry.term;
      }
    },
  };
}
