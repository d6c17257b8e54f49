import type { NodeId } from '../base/ids.ts';
import type { HistoryPart } from '../changes/history-files.ts';
import type { Statement } from '../command/command.ts';
import type { TableRights } from '../command/table-rights.ts';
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
  /** Whether `query` can run all `statements`: they are read-only and allowed by `rights`. */
  onlyReads(statements: readonly Statement[], rights?: TableRights): boolean;
  /** Returns the leader known to this node, or null. */
  leader(): NodeView | null;
  /** Lists the members and pings each one. A timeout of 0 skips the pings. */
  nodes(timeoutMs: number): Promise<readonly NodeView[]>;
  readiness(): Readiness;
  /** Resolves when everything committed at the time of the call is applied here. */
  caughtUp(timeoutMs: number): Promise<void>;
  status(): DatabaseStatus;
  /** Hands leadership to `to`, or to the best follower when null; resolves when it happened. */
  transferLeadership(to: NodeId | null, timeoutMs: number): Promise<void>;
  /** Removes a member through the leader; resolves when the change is committed. */
  remove(id: NodeId, timeoutMs: number): Promise<void>;
  /** Compares the state of all nodes at one index. Resolves with each node's checksum. */
  verify(
    request: VerifyRequest,
  ): Promise<{ readonly index: number; readonly nodes: readonly NodeChecksum[] }>;
  /** Starts a consistent backup of this node's data, without blocking other requests. */
  backup(request: BackupRequest): Promise<Backup>;
  /** The rows that were changed after an entry of the log. */
  changes(request: ChangesRequest): Promise<HistoryPart>;
  /** Makes the state durable and compacts the log. Returns false if no entry was removed. */
  compact(): Promise<boolean>;
}
