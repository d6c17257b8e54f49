import type { Incarnation, NodeId } from '../base/ids.ts';
import type { Entry, Index, Position, Term } from '../raft/entry.ts';

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's epoch. A message counts only in that epoch. */
  readonly epoch: Term;
}

/** The messages between the nodes of a chain. They may be lost, repeated and reordered. */
export type ChainMessage = Forward | Acknowledge | VersionQuery | VersionReply | Fenced;

/** Carries zero or more entries to the successor, or from the tail to a joining node. */
export interface Forward extends Envelope {
  readonly kind: 'forward';
  readonly previous: Position;
  readonly entries: readonly Entry[];
  /** Entries up to here are on the disks of the sender and of all members before it. */
  readonly durable: Index;
  readonly commit: Index;
  /** Without this, the receiver replies only to a gap, or when its commit index grows. */
  readonly wantsReply: boolean;
}

/** Reports a node's progress to its predecessor. */
export interface Acknowledge extends Envelope {
  readonly kind: 'acknowledge';
  /** The sender's log equals the head's up to here. The entries need not be durable. */
  readonly received: Index;
  readonly commit: Index;
  /** A `forward` did not fit the log: send again after `received`. */
  readonly hasGap: boolean;
}

/** Asks the tail for its commit index, for all dirty reads of one turn. */
export interface VersionQuery extends Envelope {
  readonly kind: 'version-query';
  readonly queryId: number;
}

/** The tail's commit index at a moment after the query arrived. */
export interface VersionReply extends Envelope {
  readonly kind: 'version-reply';
  readonly queryId: number;
  readonly commit: Index;
}

/** From a removed node to the tail: it answers no more reads, so its lease does not matter. */
export interface Fenced extends Envelope {
  readonly kind: 'fenced';
  readonly incarnation: Incarnation;
}
