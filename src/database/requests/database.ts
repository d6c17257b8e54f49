import type { NodeId } from '../../base/pure/ids.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import type { TableRights } from '../../sqlite/request/table-rights.ts';
import type { ChangesPart } from '../changes/cursor.ts';
import type { PageUpdate } from '../replicas/page-source.ts';
import type { PullRequest } from '../replicas/pull.ts';
import type { ChangesRequest } from './changes.ts';
import type {
  Backup,
  BackupRequest,
  DatabaseStatus,
  NodeChecksum,
  NodeView,
  Readiness,
  ReadRequest,
  Reply,
  WriteRequest,
} from './request.ts';
import type { VerifyRequest } from './verify.ts';

/**
 * The interface of a replicated database, used by the servers, the library and the tests.
 *
 * Every promise settles within the request's timeout, and rejects only with `QuorliteError`.
 * `ErrorCode` documents which errors mean that the request had no effect; after `unknown-outcome`
 * it may have had one. Errors of individual statements are returned among the results.
 */
export interface Database {
  /** Runs statements on the leader, forwarding if necessary. Resolves after the commit. */
  execute(request: WriteRequest): Promise<Reply>;
  /** Runs statements that only read. */
  query(request: ReadRequest): Promise<Reply>;
  /** Rolls back a write transaction, or releases a read transaction, that its client abandoned. */
  abandon(transaction: string): void;
  /**
   * Returns whether all statements are read-only and allowed by `rights`, in which case they can be
   * passed to `query`.
   */
  onlyReads(statements: readonly Statement[], rights?: TableRights): boolean;
  /** Returns the leader known to this node, or null. */
  leader(): NodeView | null;
  /** Lists the members and pings each one. A timeout of 0 skips the pings. */
  nodes(timeoutMs: number): Promise<readonly NodeView[]>;
  readiness(): Readiness;
  /** Resolves when everything committed at the time of the call is applied here. */
  caughtUp(timeoutMs: number): Promise<void>;
  status(): DatabaseStatus;
  /**
   * Transfers leadership to node `to`, or to the most suitable follower if `to` is null. Resolves
   * when the transfer is complete.
   */
  transferLeadership(to: NodeId | null, timeoutMs: number): Promise<void>;
  /** Removes a member through the leader; resolves when the change is committed. */
  remove(id: NodeId, timeoutMs: number): Promise<void>;
  /** Collects each node's checksum of the database at the same log index, for comparison. */
  verify(
    request: VerifyRequest,
  ): Promise<{ readonly index: number; readonly nodes: readonly NodeChecksum[] }>;
  /** Starts a consistent backup of this node's data, without blocking other requests. */
  backup(request: BackupRequest): Promise<Backup>;
  /** Returns the pages that bring a replica in a client up to date with all acknowledged writes. */
  pull(request: PullRequest): Promise<PageUpdate>;
  /** Returns the row changes after a given log index, waiting for new ones if there are none. */
  changes(request: ChangesRequest): Promise<ChangesPart>;
  /** Makes the state durable and compacts the log. Returns false if no entry was removed. */
  compact(): Promise<boolean>;
}
