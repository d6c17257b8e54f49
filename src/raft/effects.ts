import type { NodeId } from '../base/ids.ts';
import type { Config } from './config.ts';
import type { Entry, HardState, Index, Position, Term } from './entry.ts';
import type { Message } from './message.ts';

/** The start of a group's log: the state machine has durably applied all entries up to `index`. */
export interface SnapshotMark {
  readonly index: Index;
  readonly term: Term;
  /** The configuration in force at `index`. */
  readonly config: Config;
}

/**
 * One write for the journal. Writes are carried out in the order they were taken; when everything
 * up to `ticket` is durable the driver calls `ioDone(ticket)`.
 */
export interface Write {
  readonly ticket: number;
  /** Null when unchanged. */
  readonly hardState: HardState | null;
  /** Set when a snapshot was installed: the log is emptied and restarts after this mark. */
  readonly installed: SnapshotMark | null;
  /** Entries to append. They replace any existing entries at or after the first one's index. */
  readonly entries: readonly Entry[];
  /** Entries up to this mark may be deleted from the log. */
  readonly compacted: SnapshotMark | null;
  /** The commit index. It is only a hint and does not have to be synced. */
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

/** A confirmed read. The driver may serve it once the log is applied up to `index`. */
export interface ConfirmedRead {
  readonly context: number;
  readonly index: Index;
  /** Chain replication only: `dirty` if the node had to query the tail of the chain. */
  readonly version?: 'clean' | 'dirty';
}

/**
 * Asks the driver to send a snapshot, at `minimum` or later, to a follower that needs compacted
 * entries.
 */
export interface SnapshotRequest {
  readonly to: NodeId;
  readonly minimum: Position;
}

/** The actions that the Raft core asks its driver to perform. Lists may be empty. */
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
  /** Not null when term, role or leader changed. */
  readonly leadership: Leadership | null;
  /** Not null when the configuration in force changed. */
  readonly config: Config | null;
  /**
   * Not null when the node entered or left recovering mode. The driver reports the mode on new
   * connections and persists it: `true` before performing `write`, `false` at any later time.
   */
  readonly recovering: boolean | null;
  readonly snapshots: readonly SnapshotRequest[];
  /** Protocol violations by peers. The driver reports each one and closes the connection. */
  readonly protocolErrors: readonly { readonly from: NodeId; readonly reason: string }[];
}
