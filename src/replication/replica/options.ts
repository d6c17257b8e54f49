import type { Clock } from '../../base/pure/clock.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Config } from '../raft/config.ts';
import type { Leadership, SnapshotRequest, Write } from '../raft/effects.ts';
import type { CompactionOptions, PersistOptions } from './compaction.ts';
import type { Core, CoreMessage } from './core.ts';
import type { Machine } from './machine.ts';
import type { Measures } from './measures.ts';

/** The host operations and callbacks that a replica uses. */
export interface ReplicaPort {
  /** Queues a consensus message for another member of the group. */
  send(message: CoreMessage): void;
  append(group: GroupId, write: Write, done: () => void): void;
  /** Whether the journal has room for commands of that size. Default: it has. */
  admitsToLog?(bytes: number): boolean;
  /** Called when the replica stays behind for lack of disk space; see `ReplicaRoom`. */
  onShortage?(): void;
  /** Asks the host to call `Replica.drain` soon, which performs the replica's queued work. */
  schedule(): void;
  /** Stops the node after an error that leaves its disk or its state unreliable. */
  fatal(error: Error): void;
  /**
   * Called when a client reads. With chain replication, a node needs a lease to serve reads. This
   * call renews the lease if necessary.
   */
  needLease?(): void;
  onLeadership(leadership: Leadership): void;
  onConfig(config: Config): void;
  /**
   * Called with true when the local log may have lost acknowledged entries, and with false once it
   * is repaired.
   */
  onRecovering(recovering: boolean): void;
  /** Called when a follower needs entries that were removed from the log. */
  onSnapshotNeeded(request: SnapshotRequest): void;
  /**
   * Called when the database is found to be damaged. The replica applies no entries and serves no
   * reads until `Replica.replaceState` is called.
   */
  onDamaged(): void;
  onProtocolError(from: NodeId, reason: string): void;
}

/** The dependencies and settings of a replica. */
export interface ReplicaOptions extends Pick<
  CompactionOptions,
  'askOthers' | 'beforeCompaction' | 'keepForOthers'
> {
  readonly group: GroupId;
  readonly core: Core;
  readonly machine: Machine;
  readonly clock: Clock;
  readonly port: ReplicaPort;
  /** The metrics shared by all groups of the node. */
  readonly measures: Measures;
  readonly electionTimeoutMs: number;
  readonly compactBytes: number;
  readonly persist: PersistOptions;
  readonly trailingBytes: number;
  /** A witness has no data and executes no commands. If elected, it transfers leadership. */
  readonly isWitness: boolean;
}
