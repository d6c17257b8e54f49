import type { NodeId } from '../../base/pure/ids.ts';
import type { Entry, Index, Position, Term } from './entry.ts';

/** The fields common to all Raft messages. */
interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /**
   * The sender's current term. Exception: a pre-vote request, and a reply that grants it, carry the
   * term in which the candidate wants to be elected.
   */
  readonly term: Term;
}

/** Any message of the Raft protocol, distinguished by `kind`. */
export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | TimeoutNow
  | ReadRequest
  | ReadReply;

/** Asks whether the receiver would vote for the sender. Changes no term or vote (thesis 9.6). */
export interface PreVote extends Envelope {
  readonly kind: 'pre-vote';
  readonly last: Position;
}

/** The response to a pre-vote request. */
export interface PreVoteReply extends Envelope {
  readonly kind: 'pre-vote-reply';
  readonly granted: boolean;
}

/** A candidate's request for a vote (Raft §5.2). */
export interface Vote extends Envelope {
  readonly kind: 'vote';
  readonly last: Position;
  /**
   * Whether the old leader requested this election. If so, receivers vote even though they have
   * heard from that leader recently (thesis 4.2.3).
   */
  readonly transfer: boolean;
}

/** The response to a vote request. */
export interface VoteReply extends Envelope {
  readonly kind: 'vote-reply';
  readonly granted: boolean;
}

/**
 * Replicates entries to a follower (Raft §5.3). An append without entries checks whether the logs
 * match, or delivers a new commit index.
 */
export interface Append extends Envelope {
  readonly kind: 'append';
  readonly previous: Position;
  readonly entries: readonly Entry[];
  readonly commit: Index;
  /**
   * The number of the leader's latest batch of reads. The follower echoes it, to confirm that the
   * sender was still the leader after those reads arrived.
   */
  readonly readSequence: number;
  /**
   * The leader's monotonic time at or before sending. The follower echoes it, and the leader
   * measures its lease from that time.
   */
  readonly sentAtMs: number;
}

/** Acknowledges an append, or rejects it with a hint for the retry (Raft §5.3). */
export interface AppendReply extends Envelope {
  readonly kind: 'append-reply';
  /**
   * If the append was accepted, the last index known to match the leader's log. If it was rejected
   * because the logs differ, the append's `previous.index`. If it was rejected because the leader's
   * term is outdated, 0.
   */
  readonly index: Index;
  /** The log position from which the leader should retry, or null if the append was accepted. */
  readonly hint: Position | null;
  /** The follower may have lost acknowledged entries and must not count towards a quorum. */
  readonly recovering: boolean;
  /** Whether the follower considers itself suitable to become the leader. */
  readonly fit: boolean;
  /**
   * A copy of `readSequence` from the leader's append message. The leader uses it to confirm its
   * leadership for pending reads. It is 0 if this reply acknowledges a snapshot or rejects a
   * message from an older term.
   */
  readonly readSequence: number;
  /**
   * A copy of `sentAtMs` from the leader's append message. It is 0 if this reply acknowledges a
   * snapshot or rejects a message from an older term.
   */
  readonly sentAtMs: number;
}

/**
 * Tells a follower that the leader is alive. Heartbeats are sent immediately. They are not queued
 * behind large messages or disk writes.
 */
export interface Heartbeat extends Envelope {
  readonly kind: 'heartbeat';
  /** The commit index, capped at the last index that the receiver acknowledged. */
  readonly commit: Index;
  readonly readSequence: number;
  readonly sentAtMs: number;
}

/** Confirms that the follower is alive and still recognizes the leader. */
export interface HeartbeatReply extends Envelope {
  readonly kind: 'heartbeat-reply';
  readonly recovering: boolean;
  readonly fit: boolean;
  readonly readSequence: number;
  readonly sentAtMs: number;
}

/** Tells the receiver to start an election now, without a pre-vote (thesis 3.10). */
export interface TimeoutNow extends Envelope {
  readonly kind: 'timeout-now';
  readonly lastIndex: Index;
}

/** A follower asks the leader for its commit index, in order to serve a linearizable read. */
export interface ReadRequest extends Envelope {
  readonly kind: 'read-request';
  /** Identifies the request. A follower never reuses an id (etcd #20418). */
  readonly requestId: number;
}

/** The leader's response with the index that must be applied before reading (thesis 6.4). */
export interface ReadReply extends Envelope {
  readonly kind: 'read-reply';
  readonly requestId: number;
  /**
   * The leader's commit index. Null if the sender cannot confirm that it is the leader, in which
   * case the follower must retry the read.
   */
  readonly index: Index | null;
}
