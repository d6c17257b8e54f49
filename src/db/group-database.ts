import type { GroupId } from '../base/ids.ts';
import type { Index } from '../raft/entry.ts';
import type { Database } from './database.ts';

/** A `Database` with the extra operations that the catalog needs to copy and replace it. */
export interface GroupDatabase extends Database {
  /** Writes the committed state to the new file `path`, from which a new group can start. */
  copy(path: string): Promise<Index>;
  /** The group that is replacing this database, as far as this node knows, or 0. */
  readonly closedBy: GroupId;
  /**
   * Durably makes all nodes reject writes with `moved`, because group `by` is replacing this
   * database. Resolves with false if it was already closed, so no write can have happened since.
   */
  close(by: GroupId, timeoutMs: number): Promise<boolean>;
  /** Accepts writes again if group `by` closed the database. Null matches any group. */
  reopen(by: GroupId | null, timeoutMs: number): Promise<void>;
}
