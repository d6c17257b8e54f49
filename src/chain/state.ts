import type { GroupId, Incarnation, NodeId } from '../base/ids.ts';
import { between, type Random } from '../base/prng.ts';
import { EMPTY_CONFIG } from '../raft/config-codec.ts';
import type { Config } from '../raft/config.ts';
import type { Leadership } from '../raft/effects.ts';
import type { Index, Term } from '../raft/entry.ts';
import { Log } from '../raft/log.ts';
import { Outbox } from '../raft/outbox.ts';
import type { Fitness, Restored } from '../raft/state.ts';
import { Writes } from '../raft/writes.ts';
import type { ChainNode, Layout } from './layout.ts';
import type { Link } from './link.ts';
import type { ChainMessage } from './message.ts';

/** The settings of a chain core. */
export interface ChainSettings extends ChainNode {
  readonly group: GroupId;
  /** A successor that owes a reply is asked again after this time. */
  readonly retryMs: number;
  /** A successor that does not respond for this long is reported to the coordinator. */
  readonly patienceMs: number;
  /** Maximum bytes of entries per message, unless a single entry is larger. */
  readonly appendBytesMax: number;
  /** Maximum unacknowledged bytes sent to a successor. */
  readonly windowBytes: number;
  /** The head rejects proposals while more than this many bytes are uncommitted. */
  readonly uncommittedBytesMax: number;
}

/** A node's position and replication state in one epoch. It is discarded when the epoch ends. */
export interface Place {
  /** False while the node is still joining. */
  readonly isMember: boolean;
  /** Where entries come from; null on the head. */
  readonly predecessor: NodeId | null;
  readonly tail: NodeId;
  /** The link to the successor or, on the tail, the links to the joining nodes. */
  readonly links: Map<NodeId, Link>;
  /** The log equals the head's up to here. */
  verified: Index;
  /** Entries up to here are on the disks of all members before this node. */
  durableBefore: Index;
  /** The last commit index received from the predecessor; infinite until the first message. */
  commitBefore: Index;
  /** The commit index that the predecessor was last sent. */
  acknowledged: Index;
  replyDue: 'gap' | 'received' | null;
  /** On the tail: removed nodes that may still answer reads, and when their leases have ended. */
  readonly unfenced: Set<Incarnation>;
  readonly fencedAtMs: number;
}

/** The reads of one turn. */
export interface PendingRead {
  readonly context: number;
  /** The time when the reads were registered, at or after their arrival. */
  readonly sinceMs: number;
  /** The version query sent in this epoch and the last log index at that time, or null. */
  query: { readonly id: number; readonly last: Index } | null;
}

/** Everything that a node knows of a chain. The other files of the core are functions over it. */
export class ChainState {
  readonly settings: ChainSettings;
  readonly log: Log;
  readonly writes: Writes;
  readonly outbox: Outbox<ChainMessage> = new Outbox();
  /** The epoch restored from disk. After a restart, a node is a member only in later epochs. */
  readonly restoredEpoch: Term;

  epoch: Term;
  /** The latest layout from the catalog; null until the chain has one. */
  layout: Layout | null = null;
  /** This node's position in the chain, or null if it has none in this epoch. */
  place: Place | null = null;
  config: Config = EMPTY_CONFIG;
  /** Messages of later epochs: other nodes may read the catalog a moment earlier. */
  early: ChainMessage[] = [];

  commit: Index;
  /** The last index passed to the state machine, and the last index it reported as applied. */
  applying: Index;
  applied: Index;

  now: number;
  /** The lease: no layout after `layout` was stored before this time. */
  confirmedMs: number = Number.NEGATIVE_INFINITY;
  reads: PendingRead[] = [];
  /** Starts at a random number, so that a reply to an earlier process matches no query. */
  lastQueryId: number;

  fitness: Fitness = 'fit';
  /** Entries that this node reported as durable may be missing. */
  recovering: boolean;

  /** The values last reported to the replica, used to detect changes. */
  readonly told: { leadership: Leadership; recovering: boolean };

  constructor(settings: ChainSettings, restored: Restored, start: { random: Random; now: number }) {
    const { mark, entries, hardState, recovering } = restored;
    this.settings = settings;
    this.commit = Math.max(restored.commit, mark.index, recovering ? 0 : restored.applied);
    // In recovery, drop uncommitted entries: the lost entries may have overwritten them.
    const kept = recovering ? entries.slice(0, this.commit - mark.index) : entries;
    this.log = new Log({ index: mark.index, term: mark.term }, kept);
    this.writes = new Writes(this.log.last);
    if (restored.replacesLog === true) this.writes.installed(mark);
    this.epoch = hardState.term;
    this.restoredEpoch = hardState.term;
    this.applied = restored.applied;
    this.applying = restored.applied;
    this.recovering = recovering;
    this.now = start.now;
    this.lastQueryId = between(start.random, 0, 2 ** 20) * 2 ** 32 + start.random.uint32();
    this.told = { leadership: this.leadership, recovering };
  }

  /**
   * The place of this node, once its log has the first entry of the epoch. Then it also has every
   * earlier entry that is committed or can become so. This one rule covers joining at any position.
   */
  get current(): Place | null {
    const { place } = this;
    return place !== null && this.isOfEpoch(place.verified) ? place : null;
  }

  get isTail(): boolean {
    return this.place?.isMember === true && this.place.tail === this.settings.id;
  }

  /** Whether an entry of this epoch is committed: all members are complete, all others fenced. */
  get hasBegun(): boolean {
    return this.place !== null && this.isOfEpoch(this.commit);
  }

  /** The head is the leader: it executes the writes. */
  get leadership(): Leadership {
    const { epoch: term, place, layout, settings } = this;
    if (this.current?.predecessor === null) return { term, role: 'leader', leader: settings.id };
    const head = layout?.order[0]?.id ?? null;
    const role = place?.isMember === true ? 'follower' : 'learner';
    return { term, role, leader: head === settings.id ? null : head };
  }

  isOfEpoch(index: Index): boolean {
    return this.log.term(index) === this.epoch;
  }

  /** The common fields of a message to `to`. */
  envelope(to: NodeId): Pick<ChainMessage, 'from' | 'to' | 'epoch'> {
    return { from: this.settings.id, to, epoch: this.epoch };
  }
}
