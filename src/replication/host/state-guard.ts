import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../raft/entry.ts';

/** Lets a node keep what it has of a group until it has what follows. */
export interface StateGuard {
  /**
   * Called before a snapshot replaces a group's log and state. Returns null if that may happen now.
   * Otherwise wait, and dispose of the result once the snapshot is installed or ignored. The
   * promise rejects with a `QuorliteError` if the snapshot must be refused.
   */
  beforeSnapshot(group: GroupId): Promise<Disposable> | null;
  /** Called when a snapshot or the blobs of an entry were refused for lack of disk space. */
  onNoRoom(group: GroupId): void;
  /** Whether the entries of a group after `after` may go in this turn. If not, ask again. */
  mayGiveUp(group: GroupId, after: Index): boolean;
  /** Whether the node must take no further entries of a group. */
  holdsBack(group: GroupId): boolean;
}
