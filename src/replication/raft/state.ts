import { assert } from '../../base/pure/assert.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { between } from '../../base/pure/prng.ts';
import type { Random } from '../../base/pure/prng.ts';
import { type CompactedEntries, NONE_KEPT } from './compacted-entries.ts';
import { ConfigHistory } from './config-history.ts';
import type { Config } from './config.ts';
import type { Leadership, SnapshotMark } from './effects.ts';
import type { HardState, Index, Position, Term } from './entry.ts';
import { FollowerReads } from './follower-reads.ts';
import type { LogMemory } from './log-memory.ts';
import type { Log } from './log.ts';
import type { Settings } from './options.ts';
import { Outbox } from './outbox.ts';
import type { Progress } from './progress.ts';
import { isJoint, isVoter } from './quorum.ts';
import type { ReadRounds } from './read-rounds.ts';
import { openLog, type StoredEntries } from './stored-entries.ts';
import { Writes } from './writes.ts';

/** The durable state that a node reads from disk at startup. */
export interface Restored {
  readonly hardState: HardState;
  /** Where the log starts; index 0, term 0 when nothing was compacted. */
  readonly mark: SnapshotMark;
  readonly entries: StoredEntries;
  /** The commit index last written to disk. The actual one may be higher. */
  readonly commit: Index;
  /** The last index that the state machine has applied. */
  readonly applied: Index;
  /** Whether the log on disk may have lost entries that this node had acknowledged. */
  readonly recovering: boolean;
  /** Set if the only lost entries are those that `giveUpAfter` has removed, up to this one. */
  readonly givenUpEnd?: Position;
  /** Set if the log on disk is unusable. The first write then replaces it. */
  readonly replacesLog?: true;
  /** Default: the whole log stays in memory. */
  readonly memory?: LogMemory | undefined;
  /** Default: none are kept. */
  readonly compacted?: CompactedEntries | undefined;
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
  /** Deadline for sending the commit index, and entries that were held back; null if none wait. */
  noticeDueMs: number | null;
  /**
   * True once a membership change that removes this leader is committed. The leader then tells the
   * followers about the commit, and steps down.
   */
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
 * - `slow`: its disk hangs or crawls. Like `limited`, but it also lets others win elections, and
 *   hands over only if they have a majority without it.
 * - `unfit`: its data is wrong or absent. It leads only as a last resort, for example when no other
 *   node has the newest log entries. As leader it rejects proposals, and transfers leadership as
 *   soon as a follower has caught up.
 */
export type Fitness = 'fit' | 'limited' | 'slow' | 'unfit';

/** The timer that decides when a node starts an election. */
export interface ElectionTimer {
  /**
   * The time at which this node starts an election. A node that cannot be a candidate, such as a
   * non-voter, instead marks the leader as unknown at that time.
   */
  dueMs: number;
  /**
   * The timer's duration. It is chosen randomly at each role change, normally between one and two
   * times `electionTimeoutMs` (Raft §5.2).
   */
  timeoutMs: number;
  /**
   * After the leader disconnects, this node attempts elections at shorter intervals than usual.
   * This field counts those attempts. It is null while the normal election timeout applies.
   */
  failoverCampaigns: number | null;
  /**
   * Whether the next tick must schedule an election without waiting for the election timeout. Set
   * when the connection to the leader closes, and when the Raft group is new.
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

/** The latest heartbeat or reply that another node has sent for all quiet groups (quiet.ts). */
export interface Pulse {
  /** When it arrived. */
  heardMs: number;
  /** When the heartbeat was sent, on the leader's clock. */
  sentAtMs: number;
}

/** The pulses on which a quiet member relies. A leader's count from the time `sinceMs`. */
export type Quiet =
  | { readonly kind: 'follower'; readonly pulse: Pulse }
  | {
      readonly kind: 'leader';
      readonly sinceMs: number;
      readonly pulses: ReadonlyMap<NodeId, Pulse>;
    };

/**
 * The complete Raft state of one node in one group. The other files in this module are functions
 * that operate on it. Only `roles.ts` assigns `role`, `term`, `vote` and `leader`.
 *
 * These invariants hold after each message or other input has been handled:
 * - The commit index lies between the start and the end of the log.
 * - Only committed entries are passed to the state machine.
 * - A leader has voted for itself in its term.
 * - A node that is recovering lost log entries is a follower.
 */
export class State {
  readonly settings: Settings;
  readonly random: Random;
  readonly log: Log;
  readonly compacted: CompactedEntries;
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
  /**
   * Whether the previous timer tick postponed checking for timeouts. This happens after the process
   * has stalled, so that messages that arrived during the stall are read first (timing.ts).
   */
  timeoutCheckDeferred = false;
  readonly timer: ElectionTimer;
  readonly contact: LeaderContact;
  /** Null while this member gets ticks. */
  quiet: Quiet | null = null;

  /** How suitable this node is as leader. Set by the code that uses this Raft module. */
  fitness: Fitness = 'fit';
  /** The last term in which this node declined the lead, because it was `slow`. */
  declinedTerm = 0;

  recovering: boolean;
  /** While recovering, the last entry that this node may have acknowledged, if that is known. */
  givenUpEnd: Position | null = null;
  /**
   * Used while this node recovers lost log entries. Recovery ends when the disk write with this
   * sequence number completes. Null until the leader has resent the lost entries.
   */
  recoveredTicket: number | null = null;
  /**
   * While this node recovers lost log entries (recovery.ts), the index up to which its log is known
   * to match the leader's. At all other times, Infinity.
   */
  trusted: Index = Number.POSITIVE_INFINITY;

  /**
   * Before serving a batch of reads, a leader confirms its leadership with a round of heartbeats.
   * This field counts those rounds. It is not reset when the term changes.
   */
  readSequence = 0;

  /** The values last reported to the code that uses this Raft module. Kept to detect changes. */
  readonly told: { leadership: Leadership; config: Config; recovering: boolean };

  constructor(settings: Settings, restored: Restored, context: { random: Random; now: number }) {
    const { mark, entries, hardState, memory } = restored;
    this.settings = settings;
    this.random = context.random;
    const configs = entries.filter(({ kind }) => kind === 'config');
    this.configs = new ConfigHistory(mark, configs);
    this.log = openLog(mark, entries, memory && { memory, group: settings.group });
    this.compacted = restored.compacted ?? NONE_KEPT;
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
    // Every applied entry was committed. If the log ends before `committed`, entries were lost.
    const told = Math.max(restored.commit, mark.index);
    const committed = Math.max(told, restored.applied);
    this.recovering = restored.recovering || committed > this.log.last;
    // Normally the log is committed at least up to the applied index. After data loss, however, the
    // log may hold stale, uncommitted entries at those positions, because the writes that replaced
    // them were lost. In that case, rely only on the stored commit index.
    this.commit = Math.min(restored.recovering ? told : committed, this.log.last);
    if (this.recovering) this.trusted = this.commit;
    if (this.recovering) this.givenUpEnd = restored.givenUpEnd ?? null;
    this.applied = restored.applied;
    this.applying = restored.applied;
    this.now = context.now;
    this.lastTickMs = context.now;
    // Before the restart, this node may have granted a leader a lease, which is a promise not to
    // vote for a while. Leases are not stored on disk, so assume that one was granted just now.
    this.contact = { heardMs: context.now, heardFrom: null, lost: false };
    const timeoutMs = drawTimeout(settings, context.random);
    // If this node is the only voter, it starts an election immediately. The election is needed to
    // increment the term: a restarted leader must not reuse its old term (openraft had this bug).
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

  /** Whether the log contains a membership change that is not committed yet. */
  get configPending(): boolean {
    return this.configs.currentIndex > this.commit;
  }

  /**
   * Whether this node may start an election. A voter that is being removed may do so until its
   * removal is committed, because it may be the only node whose log is recent enough to win (thesis
   * 4.2.2). Its own vote does not count in that election.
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
