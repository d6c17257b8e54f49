import type { Usage } from '../../replication/host/groups/usage.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { HistoryPart } from '../changes/history-files.ts';
import type { PageUpdate } from '../replicas/page-source.ts';
import type { PullRequest } from '../replicas/pull.ts';
import type { KeptReplies } from '../state/kept-replies.ts';
import type { ChangesRequest } from './changes.ts';
import type { Database } from './database.ts';
import type { Headers } from './headers.ts';
import type {
  Backup,
  BackupRequest,
  DatabaseStatus,
  ReadRequest,
  Reply,
  WriteRequest,
} from './request.ts';

/**
 * The database of one group, whether this node has a copy or not. `epoch` identifies the name under
 * which the client knows it (`Header.epoch`). The values that it gives without a promise are at
 * least as new as the last `caughtUp`.
 */
export interface GroupDatabase extends Database {
  execute(request: WriteRequest, epoch?: number): Promise<Reply>;
  query(request: ReadRequest, epoch?: number): Promise<Reply>;
  backup(request: BackupRequest, epoch?: number): Promise<Backup>;
  pull(request: PullRequest, epoch?: number): Promise<PageUpdate>;
  changes(request: ChangesRequest, epoch?: number): Promise<HistoryPart>;
  /** Writes all acknowledged data to a file from which another group can start. */
  copy(path: string, epoch: number, gap?: number): Promise<Index>;
  /** Returns the replies to requests with a key, as one node has them. It needs no leader. */
  replies(): Promise<KeptReplies | undefined>;
  readonly headers: Pick<Headers, 'set'>;
  /** The PRAGMA values that all connections share, encoded by `packSettings`. */
  readonly pragmas: number;
  /** No later entry that is known here has changed the data. */
  readonly lastWrite: Index;
}

/** How a node gets to the database of a group. */
export interface GroupAccess {
  /** The database, unless it would have to be woken. */
  readonly inside: GroupDatabase | null;
  /** Whether this way has ended: the group was dropped or replaced, or has left this node. */
  readonly isRemoved: boolean;
  /** Counts work that outlasts its request. Null if nothing here could sleep. */
  readonly usage: Usage | null;
  status(): DatabaseStatus;
  /** Runs a request, after waking the database if it sleeps. */
  use<T>(run: (database: GroupDatabase) => Promise<T>): Promise<T>;
}
