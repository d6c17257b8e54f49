import type { NodeId } from '../base/ids.ts';
import type { Entry, Index, Position, Term } from './entry.ts';

/** The fields common to all Raft messages. */
interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term. In a pre-vote request or grant, the proposed next term. */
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
  /** Set in a leadership transfer: receivers vote even if their leader is alive (thesis 4.2.3). */
  readonly transfer: boolean;
}

/** The response to a vote request. */
export interface VoteReply extends Envelope {
  readonly kind: 'vote-reply';
  readonly granted: boolean;
}

/** Replicates entries (Raft §5.3). An empty append is a probe or a commit index update. */
export interface Append extends Envelope {
  readonly kind: 'append';
  readonly previous: Position;
  readonly entries: readonly Entry[];
  readonly commit: Index;
  /** The number of the leader's latest read round. The reply echoes it. */
  readonly readSequence: number;
  /** The leader's monotonic time at or before sending. The reply echoes it, for leases. */
  readonly sentAtMs: number;
}

/** Acknowledges an append, or rejects it with a hint for the retry (Raft §5.3). */
export interface AppendReply extends Envelope {
  readonly kind: 'append-reply';
  /**
   * If accepted, the last index known to match the leader's log. If rejected, the `previous` index
   * that did not match. A rejection of index 0 only tells the receiver that its term is stale.
   */
  readonly index: Index;
  /** Null if accepted; otherwise the position that the leader should probe next. */
  readonly hint: Position | null;
  /** The follower may have lost acknowledged entries and must not count towards a quorum. */
  readonly recovering: boolean;
  /** Whether the follower is suitable as leader; see `Fitness`. */
  readonly fit: boolean;
  /** Echoed from the append, like `sentAtMs`. Both are 0 if there is nothing to echo. */
  readonly readSequence: number;
  readonly sentAtMs: number;
}

/** Tells a follower that the leader is alive. Does not wait for bulk data or disk writes. */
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

/** A follower's request for a read index, which covers all entries committed so far. */
export interface ReadRequest extends Envelope {
  readonly kind: 'read-request';
  /** Identifies the request. A follower never reuses an id (etcd #20418). */
  readonly requestId: number;
}

/** The leader's response with the index that must be applied before reading (thesis 6.4). */
export interface ReadReply extends Envelope {
  readonly kind: 'read-reply';
  readonly requestId: number;
  /** Null if the sender is no longer the leader; the read must be retried. */
  readonly index: Index | null;
}
