import { assert } from '../base/assert.ts';
import type { NodeId } from '../base/ids.ts';
import { between } from '../base/prng.ts';
import type { Random } from '../base/prng.ts';
import { ConfigHistory } from './config-history.ts';
import type { Config } from './config.ts';
import type { Leadership, SnapshotMark } from './effects.ts';
import type { Entry, HardState, Index, Term } from './entry.ts';
import { FollowerReads } from './follower-reads.ts';
import { Log } from './log.ts';
import type { Settings } from './options.ts';
import { Outbox } from './outbox.ts';
import type { Progress } from './progress.ts';
import { isJoint, isVoter } from './quorum.ts';
import type { ReadRounds } from './read-rounds.ts';
import { Writes } from './writes.ts';

/** The durable state that a node reads from disk at startup. */
export interface Restored {
  readonly hardState: HardState;
  /** Where the log starts; index 0, term 0 when nothing was compacted. */
  readonly mark: SnapshotMark;
  readonly entries: readonly Entry[];
  /** The commit index last written to disk. The actual one may be higher. */
  readonly commit: Index;
  /** The last index that the state machine has applied. */
  readonly applied: Index;
  /** Whether the storage layer found that entries which this node acknowledged may be missing. */
  readonly recovering: boolean;
  /** Set if the log on disk is unusable. The first write then replaces it. */
  readonly replacesLog?: true;
}

/** State specific to the current role. It is discarded when the role changes. */
export type RoleState = Follower | PreCandidate | Candidate | Leader;

interface Follower {
  readonly kind: 'follower';
}

/** State of a node that collects pre-votes before it increments its term (thesis 9.6). */
export interface PreCandidate {
  readonly kind: 'pre-candidate';
  readonly votes: Map<NodeId, boolean>;
}

/** State of a node that collects votes in the current term. */
export interface Candidate {
  readonly kind: 'candidate';
  readonly votes: Map<NodeId, boolean>;
  /**
   * The number of the disk write that stores the candidate's vote for itself. The vote counts once
   * that write is durable.
   */
  readonly ticket: number;
}

/** State of the leader of the current term. */
export interface Leader {
  readonly kind: 'leader';
  /**
   * Index of the first entry of this leader's term. Until it is committed, the leader's commit
   * index may be behind that of the previous leader (thesis 6.4).
   */
  readonly firstOwn: Index;
  /** Replication progress of every other member. */
  readonly peers: Map<NodeId, Progress>;
  readonly reads: ReadRounds;
  transfer: Transfer | null;
  /**
   * Whether this leader has sent TimeoutNow. That message can arrive late and start an election at
   * any time, so leases stay disabled for the rest of the term.
   */
  timeoutNowSent: boolean;
  heartbeatDueMs: number;
  quorumDueMs: number;
  /** Deadline for sending the commit index to followers; null if they all have it. */
  noticeDueMs: number | null;
  /** Whether this leader's removal is committed. If so, it tells the followers and steps down. */
  leaving: boolean;
}

/** A leadership transfer in progress (thesis 3.10). */
export interface Transfer {
  readonly to: NodeId;
  /** When the transfer times out. Null until the next tick supplies the current time. */
  abortAtMs: number | null;
  sent: boolean;
}

/**
 * How suitable a node is as leader.
 *
 * - `fit`: no restrictions.
 * - `limited`: its disk is full, for example. It can lead, but hands over to a fit member.
 * - `unfit`: its data is wrong or absent. It leads only if no other node can, because it may have
 *   the only copy of the newest entries. It rejects proposals and transfers leadership as soon as a
 *   follower has caught up.
 */
export type Fitness = 'fit' | 'limited' | 'unfit';

/** The timer that decides when a node starts an election. */
export interface ElectionTimer {
  /** When to start an election. A node that may not campaign clears its known leader instead. */
  dueMs: number;
  /**
   * The timer's duration. It is chosen randomly at each role change, normally between one and two
   * times `electionTimeoutMs` (Raft §5.2).
   */
  timeoutMs: number;
  /**
   * Number of fast failover campaigns since the connection to the leader closed. Null if no fast
   * failover is in progress, or if its retries are exhausted.
   */
  failoverCampaigns: number | null;
  /**
   * Whether the next tick must schedule an early campaign, because the connection to the leader
   * closed or the group is new.
   */
  failoverArmed: boolean;
}

/** This node's most recent contact with a leader. */
export interface LeaderContact {
  /**
   * When the last message from a leader arrived. A term change does not reset it, because that
   * leader's lease may still be running.
   */
  heardMs: number;
  /** The leader that this node last heard from, or null if it has heard none since it started. */
  heardFrom: NodeId | null;
  /**
   * Whether the leader has disconnected since its last message. If so, this node may vote for
   * another candidate without waiting for the election timeout.
   */
  lost: boolean;
}

/**
 * The complete Raft state of one node in one group. The other files in this module are functions
 * that operate on it. Only `roles.ts` assigns `role`, `term`, `vote` and `leader`.
 *
 * Invariants between inputs: `start <= commit <= last`; `applying <= max(commit, applied as
 * restored)`; a leader has voted for itself in its term; a recovering node is a follower.
 */
export class State {
  readonly settings: Settings;
  readonly random: Random;
  readonly log: Log;
  readonly configs: ConfigHistory;
  readonly writes: Writes;
  readonly outbox: Outbox = new Outbox();
  readonly followerReads: FollowerReads;

  term: Term;
  vote: NodeId | null;
  leader: NodeId | null = null;
  role: RoleState = { kind: 'follower' };

  commit: Index;
  /** The last index passed to the state machine. */
  applying: Index;
  /** The last index that the state machine has reported as applied. */
  applied: Index;

  now: number;
  lastTickMs: number;
  /** Whether the previous tick ran late and therefore postponed its timeout check (timing.ts). */
  timeoutCheckDeferred = false;
  readonly timer: ElectionTimer;
  readonly contact: LeaderContact;

  /** How suitable this node is as leader, as set by the driver. */
  fitness: Fitness = 'fit';

  recovering: boolean;
  /**
   * The number of the disk write whose completion ends recovering mode. Null until the log has
   * caught up with the leader's.
   */
  recoveredTicket: number | null = null;
  /**
   * In recovering mode, the index up to which the log is known to match the leader's. Infinity
   * otherwise. See recovery.ts.
   */
  trusted: Index = Number.POSITIVE_INFINITY;

  /** Number of read rounds started by this process, across all terms. */
  readSequence = 0;

  /** The values last reported to the driver, used to detect changes. */
  readonly told: { leadership: Leadership; config: Config; recovering: boolean };

  constructor(settings: Settings, restored: Restored, context: { random: Random; now: number }) {
    const { mark, entries, hardState } = restored;
    this.settings = settings;
    this.random = context.random;
    this.log = new Log({ index: mark.index, term: mark.term }, entries);
    this.configs = new ConfigHistory(mark, entries);
    this.writes = new Writes(this.log.last);
    if (restored.replacesLog === true) this.writes.installed(mark);
    this.followerReads = new FollowerReads(context.random);
    this.term = hardState.term;
    this.vote = hardState.vote;
    assert(
      this.log.lastPosition.term <= this.term,
      () => `The last log term ${this.log.lastPosition.term} exceeds the stored term ${this.term}`,
    );
    assert(
      restored.applied >= mark.index,
      () => `The last applied entry ${restored.applied} is before the log's start at ${mark.index}`,
    );
    // Applied entries are committed. A commit index beyond the log means that entries were lost.
    const told = Math.max(restored.commit, mark.index);
    const committed = Math.max(told, restored.applied);
    this.recovering = restored.recovering || committed > this.log.last;
    // If entries were lost, the log may have stale entries in place of the applied ones. The
    // applied index must then not be used to mark them as committed.
    this.commit = Math.min(restored.recovering ? told : committed, this.log.last);
    if (this.recovering) this.trusted = this.commit;
    this.applied = restored.applied;
    this.applying = restored.applied;
    this.now = context.now;
    this.lastTickMs = context.now;
    // A leader may still hold a lease that this node confirmed before restarting. That is not
    // stored on disk, so assume that this node has only just heard from a leader.
    this.contact = { heardMs: context.now, heardFrom: null, lost: false };
    const timeoutMs = drawTimeout(settings, context.random);
    // A single voter campaigns immediately. It still holds an election, to get a new term (openraft
    // once skipped the election and reused a term).
    const alone = this.config.voters.length === 1 && !isJoint(this.config) && this.isVoter;
    this.timer = {
      timeoutMs,
      dueMs: alone ? context.now : context.now + timeoutMs,
      failoverCampaigns: null,
      failoverArmed: false,
    };
    const role = this.isVoter ? 'follower' : 'learner';
    this.told = {
      leadership: { term: this.term, role, leader: null },
      config: this.config,
      recovering: this.recovering,
    };
  }

  get id(): NodeId {
    return this.settings.id;
  }

  /** The current configuration, which may not be committed yet. */
  get config(): Config {
    return this.configs.current;
  }

  get isVoter(): boolean {
    return isVoter(this.config, this.id);
  }

  /** Whether a configuration is appended and not committed. */
  get configPending(): boolean {
    return this.configs.currentIndex > this.commit;
  }

  /**
   * Whether this node may start an election. This includes a removed voter until its removal is
   * committed. If it has the longest log and the others need its vote, it is the only node that can
   * win (thesis 4.2.2). Its own vote does not count in that election.
   */
  get promotable(): boolean {
    return (this.isVoter || this.#wasVoter) && !this.recovering && !this.writes.installing;
  }

  get #wasVoter(): boolean {
    const committed = this.configs.at(this.commit);
    return this.configPending && committed !== null && isVoter(committed, this.id);
  }
}

/** Returns a random timeout between one and two times `electionTimeoutMs`. */
export function drawTimeout(settings: Settings, random: Random): number {
  const minimum = Math.ceil(settings.electionTimeoutMs);
  return between(random, minimum, 2 * minimum);
}
