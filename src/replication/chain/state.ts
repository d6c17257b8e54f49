import type { Incarnation, NodeId } from '../../base/pure/ids.ts';
import { between, type Random } from '../../base/pure/prng.ts';
import { type CompactedEntries, NONE_KEPT } from '../raft/compacted-entries.ts';
import { EMPTY_CONFIG } from '../raft/config-codec.ts';
import type { Config } from '../raft/config.ts';
import type { Leadership } from '../raft/effects.ts';
import type { Index, Term } from '../raft/entry.ts';
import type { Log } from '../raft/log.ts';
import { Outbox } from '../raft/outbox.ts';
import type { Fitness, Restored } from '../raft/state.ts';
import { openLog } from '../raft/stored-entries.ts';
import { Writes } from '../raft/writes.ts';
import type { Layout } from './layout.ts';
import type { Link } from './link.ts';
import type { ChainMessage } from './message.ts';
import type { ChainSettings } from './settings.ts';

/**
 * A node's position in the replication chain and its replication state. This is discarded when the
 * chain is reconfigured, which starts a new epoch.
 */
export interface Place {
  /** Whether the node is a full member of the chain. False while it is still joining. */
  readonly isMember: boolean;
  /** The node that sends entries to this one, or null if this node is the head. */
  readonly predecessor: NodeId | null;
  readonly tail: NodeId;
  /**
   * The nodes to which this node forwards log entries. Normally that is only the next node in the
   * chain. The last node (the tail) forwards to the nodes that are joining.
   */
  readonly links: Map<NodeId, Link>;
  /** This node's log is known to match the log of the chain's first node up to this index. */
  verified: Index;
  /** All earlier nodes in the replication chain have the log on disk up to this index. */
  durableBefore: Index;
  /** The last commit index received from the previous node in the chain; Infinity if none yet. */
  commitBefore: Index;
  /** The commit index that this node last reported to its predecessor. */
  acknowledged: Index;
  replyDue: 'gap' | 'received' | null;
  /**
   * Nodes that were removed from the chain but may not know it yet, and so may still serve reads.
   * To keep those reads from being stale, nothing is committed until this set is empty.
   */
  readonly unfenced: Set<Incarnation>;
  /** The time by which the read leases of all removed nodes will have expired. */
  readonly fencedAtMs: number;
}

/** A batch of reads that arrived in the same event loop turn. */
export interface PendingRead {
  readonly context: number;
  /** The time when this batch was created. All of its reads had arrived by then. */
  readonly sinceMs: number;
  /**
   * The query that asks the chain's last node what is committed. Null if none was sent for these
   * reads since the chain was reconfigured. `last` was this node's last log index at sending time.
   */
  query: { readonly id: number; readonly last: Index } | null;
}

/** One node's complete state for a chain. The other files in this module operate on it. */
export class ChainState {
  readonly settings: ChainSettings;
  readonly log: Log;
  readonly compacted: CompactedEntries;
  readonly writes: Writes;
  readonly outbox: Outbox<ChainMessage> = new Outbox();
  /**
   * The epoch (the number of the chain's configuration) that was read from disk at startup. A
   * restarted node does not act as a chain member until a higher epoch begins.
   */
  readonly restoredEpoch: Term;

  epoch: Term;
  /** The latest known list of the chain's nodes, in order. Null until the first list arrives. */
  layout: Layout | null = null;
  /** This node's position in the chain, or null if it has none in the current configuration. */
  place: Place | null = null;
  config: Config = EMPTY_CONFIG;
  /**
   * Messages sent under a newer chain configuration (epoch) than this node knows. They are buffered
   * until this node learns of that configuration.
   */
  early: ChainMessage[] = [];

  commit: Index;
  /** The last index passed to the state machine. */
  applying: Index;
  /** The last index that the state machine has reported as applied. */
  applied: Index;

  now: number;
  /**
   * The latest time at which this node's list of chain members was known to be up to date. For a
   * fixed period after this time (the read lease), the node may rely on that list to serve reads.
   */
  confirmedMs: number = Number.NEGATIVE_INFINITY;
  reads: PendingRead[] = [];
  /**
   * Id of the last query that this node sent to the chain's tail to learn what is committed. Ids
   * start at a random number, so that a late reply from before a restart matches no new query.
   */
  lastQueryId: number;

  fitness: Fitness = 'fit';
  /** Whether this node may have lost entries that it had reported as durable. */
  recovering: boolean;

  /**
   * The `leadership` and `recovering` values that the chain last reported to its caller. They are
   * kept so that only changes are reported.
   */
  readonly told: { leadership: Leadership; recovering: boolean };

  constructor(settings: ChainSettings, restored: Restored, start: { random: Random; now: number }) {
    const { mark, entries, hardState, recovering, memory } = restored;
    this.settings = settings;
    this.commit = Math.max(restored.commit, mark.index, recovering ? 0 : restored.applied);
    this.log = openLog(mark, entries, memory && { memory, group: settings.group });
    // If part of the log was lost (`recovering`), keep only the entries known to be committed. An
    // uncommitted entry may be obsolete, because the lost part may have contained its replacement.
    if (recovering && this.log.last > this.commit) this.log.truncate(this.commit + 1);
    this.compacted = restored.compacted ?? NONE_KEPT;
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
   * This node's position in the chain, or null until the node has caught up. It has caught up once
   * it has all log entries up to and including the first one created under the chain's current
   * configuration (epoch).
   */
  get current(): Place | null {
    const { place } = this;
    return place !== null && this.isOfEpoch(place.verified) ? place : null;
  }

  get isTail(): boolean {
    return this.place?.isMember === true && this.place.tail === this.settings.id;
  }

  /**
   * Whether an entry created under the chain's current configuration (epoch) has been committed.
   * From then on, all members have every committed entry, and removed nodes no longer serve reads.
   */
  get hasBegun(): boolean {
    return this.place !== null && this.isOfEpoch(this.commit);
  }

  /** The equivalent Raft role. The chain's first node executes writes, so it counts as leader. */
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
