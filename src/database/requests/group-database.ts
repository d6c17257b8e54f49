import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Database } from './database.ts';

/** A `Database` with extra operations for copying it and for replacing it with another one. */
export interface GroupDatabase extends Database {
  /**
   * Writes the committed data to a new file, which can be used to initialize another database.
   * Resolves with the last log index that the copy includes.
   */
  copy(path: string): Promise<Index>;
  /**
   * The id of the replication group whose database is replacing this one, or 0 if none is known.
   */
  readonly closedBy: GroupId;
  /**
   * Closes the database on all nodes, because the group with id `by` is replacing it. Writes then
   * fail with the code `moved`, even after a restart. Resolves with false if it was already closed.
   */
  close(by: GroupId, timeoutMs: number): Promise<boolean>;
  /**
   * Makes the database accept writes again, if it was closed by the group with id `by`. If `by` is
   * null, reopens it regardless of which group closed it.
   */
  reopen(by: GroupId | null, timeoutMs: number): Promise<void>;
}
