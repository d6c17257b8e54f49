import type { Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { Entry, Index, Position, Term } from '../raft/entry.ts';

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /**
   * The sender's epoch, which is the version number of the chain's member list. The message is
   * processed only if the receiver has the same epoch.
   */
  readonly epoch: Term;
}

/** The messages between the nodes of a chain. They may be lost, repeated and reordered. */
export type ChainMessage = Forward | Acknowledge | VersionQuery | VersionReply | Fenced;

/**
 * Carries zero or more log entries to the next node in the chain. Nodes that are still joining the
 * chain also receive this message, from the chain's last node (the tail).
 */
export interface Forward extends Envelope {
  readonly kind: 'forward';
  readonly previous: Position;
  readonly entries: readonly Entry[];
  /** The last log index that is durable on the sender and on all members before it. */
  readonly durable: Index;
  readonly commit: Index;
  /**
   * Whether the receiver must reply. If false, it replies only to report missing log entries or a
   * new commit index.
   */
  readonly wantsReply: boolean;
}

/** Reports a node's progress to its predecessor. */
export interface Acknowledge extends Envelope {
  readonly kind: 'acknowledge';
  /**
   * The sender's log matches the log of the chain's head up to this index. The sender may not have
   * written these entries to disk yet.
   */
  readonly received: Index;
  readonly commit: Index;
  /**
   * Whether the sender rejected a `forward` message because it lacks earlier entries. The
   * predecessor must then resend everything after index `received`.
   */
  readonly hasGap: boolean;
}

/**
 * Asks the tail for its commit index. A node sends this before serving a read if it does not know
 * whether its newest entries are committed.
 */
export interface VersionQuery extends Envelope {
  readonly kind: 'version-query';
  readonly queryId: number;
}

/** The tail's reply to a version query, with its current commit index. */
export interface VersionReply extends Envelope {
  readonly kind: 'version-reply';
  readonly queryId: number;
  readonly commit: Index;
}

/**
 * Tells the chain's last node (the tail) that a removed node has stopped serving reads. The tail
 * can then commit without waiting for the removed node's read lease to expire.
 */
export interface Fenced extends Envelope {
  readonly kind: 'fenced';
  readonly incarnation: Incarnation;
}
