import type { Clock } from '../base/clock.ts';
import type { GroupId, NodeId } from '../base/ids.ts';
import type { Config } from '../raft/config.ts';
import type { Leadership, SnapshotRequest, Write } from '../raft/effects.ts';
import type { PersistOptions } from './compaction.ts';
import type { Core, CoreMessage } from './core.ts';
import type { Machine } from './machine.ts';
import type { Measures } from './measures.ts';

/** What a replica needs of the process it lives in. */
export interface ReplicaPort {
  /** Queues a message for another member's core. */
  send(message: CoreMessage): void;
  append(group: GroupId, write: Write, done: () => void): void;
  /** Asks for a turn of this replica soon. */
  schedule(): void;
  /** The node must stop: its disk or its state cannot be trusted. */
  fatal(error: Error): void;
  /** A client reads from a chain: its lease must be kept up. */
  needLease?(): void;
  onLeadership(leadership: Leadership): void;
  onConfig(config: Config): void;
  /** This node began or ceased to be one that may have lost entries. */
  onRecovering(recovering: boolean): void;
  /** A follower needs a state this log no longer leads to. */
  onSnapshotNeeded(request: SnapshotRequest): void;
  /** The state is damaged: nothing is applied or read until `replaceState`. */
  onDamaged(): void;
  onProtocolError(from: NodeId, reason: string): void;
}

/** What a replica is made of, and how it behaves. */
export interface ReplicaOptions {
  readonly group: GroupId;
  readonly core: Core;
  readonly machine: Machine;
  readonly clock: Clock;
  readonly port: ReplicaPort;
  /** Of the node. */
  readonly measures: Measures;
  readonly electionTimeoutMs: number;
  readonly compactBytes: number;
  readonly persist: PersistOptions;
  readonly trailingBytes: number;
  /** The machine has no state: this replica never executes, and leads only to hand over. */
  readonly isWitness: boolean;
}
