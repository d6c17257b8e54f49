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

/** The settings for chain replication of one group on one node. */
export interface ChainSettings extends ChainNode {
  readonly group: GroupId;
  /** Time to wait for the successor's reply before requesting it again. */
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
  /** Whether the node is a full member of the chain. False while it is still joining. */
  readonly isMember: boolean;
  /** The node that sends entries to this one, or null if this node is the head. */
  readonly predecessor: NodeId | null;
  readonly tail: NodeId;
  /** The link to the successor or, on the tail, the links to the joining nodes. */
  readonly links: Map<NodeId, Link>;
  /** The last index at which this node's log is known to match the head's. */
  verified: Index;
  /** The last log index that is durable on all members before this node. */
  durableBefore: Index;
  /** The last commit index received from the predecessor; infinite until the first message. */
  commitBefore: Index;
  /** The commit index that this node last reported to its predecessor. */
  acknowledged: Index;
  replyDue: 'gap' | 'received' | null;
  /** Removed nodes that may still serve reads. The tail commits nothing until this set is empty. */
  readonly unfenced: Set<Incarnation>;
  /** The time by which the read leases of all removed nodes will have expired. */
  readonly fencedAtMs: number;
}

/** A batch of reads that arrived in the same event loop turn. */
export interface PendingRead {
  readonly context: number;
  /** The time when the reads were registered, at or after their arrival. */
  readonly sinceMs: number;
  /**
   * The query sent to the tail for these reads, or null if none was sent in this epoch. `last` is
   * this node's last log index when it sent the query.
   */
  query: { readonly id: number; readonly last: Index } | null;
}

/** One node's complete state for a chain. The other files in this module operate on it. */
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
  /**
   * Buffered messages from later epochs. Other nodes may learn of a new epoch before this one does.
   */
  early: ChainMessage[] = [];

  commit: Index;
  /** The last index passed to the state machine. */
  applying: Index;
  /** The last index that the state machine has reported as applied. */
  applied: Index;

  now: number;
  /** Start of the lease: the latest time at which `layout` is known to have been current. */
  confirmedMs: number = Number.NEGATIVE_INFINITY;
  reads: PendingRead[] = [];
  /**
   * Id of the last version query. Ids start at a random number, so that a late reply to a query
   * from before a restart does not match a new query.
   */
  lastQueryId: number;

  fitness: Fitness = 'fit';
  /** Whether this node may have lost entries that it had reported as durable. */
  recovering: boolean;

  /** The values last reported to the replica, used to detect changes. */
  readonly told: { leadership: Leadership; recovering: boolean };

  constructor(settings: ChainSettings, restored: Restored, start: { random: Random; now: number }) {
    const { mark, entries, hardState, recovering } = restored;
    this.settings = settings;
    this.commit = Math.max(restored.commit, mark.index, recovering ? 0 : restored.applied);
    // If entries were lost, keep only those known to be committed. The rest could be stale entries
    // that the lost ones had replaced.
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
   * This node's position in the chain, or null until its log has the first entry of the epoch. With
   * that entry, the node also has every earlier entry that is or may become committed, regardless
   * of where in the chain it joined.
   */
  get current(): Place | null {
    const { place } = this;
    return place !== null && this.isOfEpoch(place.verified) ? place : null;
  }

  get isTail(): boolean {
    return this.place?.isMember === true && this.place.tail === this.settings.id;
  }

  /**
   * Whether an entry of this epoch is committed. If so, all members have every committed entry, and
   * removed nodes no longer serve reads.
   */
  get hasBegun(): boolean {
    return this.place !== null && this.isOfEpoch(this.commit);
  }

  /** The node's role in Raft terms. The head counts as the leader, because it executes writes. */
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

  /** Returns the header fields (sender, receiver and epoch) for a message to node `to`. */
  envelope(to: NodeId): Pick<ChainMessage, 'from' | 'to' | 'epoch'> {
    return { from: this.settings.id, to, epoch: this.epoch };
  }
}
