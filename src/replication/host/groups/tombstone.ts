/**
 * What a node keeps of a group that has moved away from it. It may become a member again, and
 * former members may still count it as one. With no trace of the group, it would vote for any log,
 * follow a deposed leader, or found the group a second time.
 *
 * So it keeps its term and its vote, and treats its log as lost. It then neither votes nor counts
 * until a current leader has sent it every committed entry (`raft/recovery.ts`).
 */

import { must } from '../../../base/pure/assert.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { NodeJournal, RestoredGroup } from '../node-ports.ts';
import { EMPTY_MARK } from './make-replica.ts';

const MOVED = 'the database has moved to other nodes';

/** Returns what remains of `log`. */
export function tombstoneOf(log: RestoredGroup | null): RestoredGroup {
  const hardState = log?.hardState ?? { term: 0, vote: null };
  return { hardState, mark: null, entries: [], commit: 0, recovering: MOVED };
}

/** Whether `log` is a tombstone, or has begun to replace one. */
export function isTombstone(log: RestoredGroup | null): boolean {
  return log?.recovering === MOVED;
}

/** Replaces the log of a group. Calls `done` when that is durable. */
export function writeTombstone(
  journal: NodeJournal,
  { group, tombstone }: { readonly group: GroupId; readonly tombstone: RestoredGroup },
  done: () => void,
): void {
  const { hardState, recovering } = tombstone;
  const write = { ticket: 0, hardState, installed: EMPTY_MARK, compacted: null };
  // First, because a crash may keep only the beginning of a write.
  journal.damaged(
    group,
    must(recovering, () => 'A tombstone must be recovering'),
    () => {},
  );
  journal.append(group, { ...write, entries: [], commit: 0 }, done);
  journal.flush();
}
