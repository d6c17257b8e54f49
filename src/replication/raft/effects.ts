import type { NodeId } from '../../base/pure/ids.ts';
import type { Config } from './config.ts';
import type { Entry, HardState, Index, Position, Term } from './entry.ts';
import type { Message } from './message.ts';

/**
 * The log position of a snapshot. All entries up to `index` have been applied, and the result is on
 * disk, so the log needs only the later entries.
 */
export interface SnapshotMark {
  readonly index: Index;
  readonly term: Term;
  /** The configuration in force at `index`. */
  readonly config: Config;
}

/**
 * One write of Raft state to disk. The code that runs the Raft core must perform these writes in
 * order. It must call `ioDone(ticket)` when this write and all earlier ones are durable.
 */
export interface Write {
  /** The sequence number of this write. */
  readonly ticket: number;
  /** The new term and vote, or null if they did not change. */
  readonly hardState: HardState | null;
  /**
   * The position of a newly installed snapshot, or null if there is none. The stored log must be
   * emptied, and continues after this position.
   */
  readonly installed: SnapshotMark | null;
  /** Entries to append. They replace any existing entries at or after the first one's index. */
  readonly entries: readonly Entry[];
  /** The position up to which stored entries may be deleted, or null if it did not change. */
  readonly compacted: SnapshotMark | null;
  /** The commit index. It need not be synced, because a node can learn it again after a crash. */
  readonly commit: Index;
}

/** A message that may be sent only after the write numbered `ticket` is durable. */
export interface Deferred<Sent = Message> {
  readonly ticket: number;
  readonly message: Sent;
}

/** The role of a node in a group. */
export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader' | 'learner';

/** This node's view of the current term, its own role and the leader. */
export interface Leadership {
  readonly term: Term;
  readonly role: Role;
  readonly leader: NodeId | null;
}

/** A linearizable read that may be served as soon as the log is applied up to `index`. */
export interface ConfirmedRead {
  /** The id that the caller passed to `readIndex`. */
  readonly context: number;
  readonly index: Index;
  /**
   * Set only by chain replication. `dirty` means that the node had to ask the chain's tail for the
   * commit index, and `clean` that it could answer alone.
   */
  readonly version?: 'clean' | 'dirty';
}

/**
 * Asks the caller to send a snapshot to a follower that needs entries which are no longer in the
 * log. The snapshot must include all entries up to `minimum`.
 */
export interface SnapshotRequest {
  readonly to: NodeId;
  readonly minimum: Position;
}

/** The actions, such as I/O, that the Raft algorithm asks its caller to perform. */
export interface Effects<Sent = Message> {
  readonly write: Write | null;
  /** Messages that can be sent immediately, in parallel with the disk write. */
  readonly sendNow: readonly Sent[];
  readonly sendAfter: readonly Deferred<Sent>[];
  /** The range (after, through] of committed, durable entries to apply; null if there are none. */
  readonly apply: { readonly after: Index; readonly through: Index } | null;
  readonly reads: readonly ConfirmedRead[];
  /** Ids of reads that failed because the leader is unknown or changed. Retry them. */
  readonly failedReads: readonly number[];
  /** The current term, role and leader, or null if none of them changed. */
  readonly leadership: Leadership | null;
  /** The new cluster configuration, or null if it did not change. */
  readonly config: Config | null;
  /**
   * True if the node entered recovering mode, false if it left that mode, and null if neither. A
   * node is in recovering mode while it may be missing log entries that it once acknowledged.
   *
   * The caller must save this flag on disk, and send it to each peer that connects. It must save
   * `true` before it performs the disk write in the `write` field. Saving `false` can wait.
   */
  readonly recovering: boolean | null;
  readonly snapshots: readonly SnapshotRequest[];
  /** Protocol violations by peers. The caller must report each one and disconnect that peer. */
  readonly protocolErrors: readonly { readonly from: NodeId; readonly reason: string }[];
}
