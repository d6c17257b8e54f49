import type { Clock } from '../../base/pure/clock.ts';
import type { Address, ClusterId, GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Random } from '../../base/pure/prng.ts';
import type { StartNotes } from '../journal/directory.ts';
import type { SnapshotStore } from '../journal/snapshots.ts';
import type { Loan } from '../journal/spares.ts';
import type { Calls } from '../peer/calls.ts';
import type { Transport } from '../peer/transport.ts';
import type { Member } from '../raft/config.ts';
import type { SnapshotMark, Write } from '../raft/effects.ts';
import type { HardState, Index, Position } from '../raft/entry.ts';
import type { LogMemory } from '../raft/log-memory.ts';
import type { StoredEntries } from '../raft/stored-entries.ts';
import type { PersistOptions } from '../replica/compaction.ts';
import type { Machine } from '../replica/machine.ts';
import type { EntryBlobs } from './entry-blobs.ts';
import type { InitialData } from './groups/found-on-copy.ts';
import type { SleepTimes } from './groups/usage.ts';
import type { Handoff } from './handoff/handoff.ts';
import type { JoinPlan } from './membership/join-plan.ts';
import type { Participation } from './membership/participation.ts';
import type { MissedPort } from './missed/port.ts';
import type { StateGuard } from './state-guard.ts';

/**
 * The replication group that manages cluster membership. Its database, called the catalog, holds
 * the cluster's metadata.
 */
export const CLUSTER_GROUP: GroupId = 0;

/** The group of the first database, which is created together with the cluster. */
export const FIRST_GROUP: GroupId = 1;

/** A group's log as recovered from the journal. */
export interface RestoredGroup {
  readonly hardState: HardState;
  readonly mark: SnapshotMark | null;
  readonly entries: StoredEntries;
  readonly commit: Index;
  /** The reason why acknowledged entries may be missing, or null if the log is complete. */
  readonly recovering: string | null;
}

/** The journal operations that a node needs. */
export interface NodeJournal {
  readonly logMemory?: LogMemory;
  append(group: GroupId, write: Write, done: () => void): void;
  flush(): void;
  /** Records durably that the group's log may lack acknowledged entries. */
  damaged(group: GroupId, reason: string, done: () => void): void;
  /** Records durably that the group's log is complete again. */
  healed(group: GroupId, done: () => void): void;
  /** Discards the group's log. */
  forget(group: GroupId, done: () => void): void;
  /** See `Journal` for these five. Without them, the journal always has room. */
  readonly segmentBytes?: number;
  admits?(bytes: number, keptShare: number): boolean;
  giveUpAfter?(group: GroupId, index: Index, end: Position | null): void;
  shrink?(): void;
  lendSpare?(loan: Loan): void;
}

/** What tells a data directory from its clones. */
export interface DirectoryPort {
  /** Whether the journal had no damage at the start, so that its position cannot have decreased. */
  readonly isIntact: boolean;
  /** Returns the number of the journal's last durable frame. */
  readonly position: () => number;
  readonly notes: () => StartNotes;
  readonly note: (notes: Partial<StartNotes>) => void;
}

/** What only the state machines can tell about the data of a node. */
export interface StoredData {
  /** Returns the time of the last write in milliseconds since 1970, or 0 if none is known. */
  readonly lastWriteMs: () => number;
  /** Returns false if the data is surely not that of a recovery or a restore. */
  readonly mayBeRecovered: () => boolean;
}

/** The I/O dependencies of a node. The simulator supplies its own implementations. */
export interface NodePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly transport: Transport;
  readonly calls: Calls;
  readonly journal: NodeJournal;
  /** Returns a group's log as recovered from the journal at startup; null if it had none. */
  readonly restored: (group: GroupId) => RestoredGroup | null;
  openMachine(group: GroupId, done: (error: Error | null, machine: Machine | null) => void): void;
  /** Closes a state machine; calls `done` once its files can be reopened. */
  closeMachine(machine: Machine, done: () => void): void;
  /** Deletes a group's log and files. The group must not be open. */
  removeGroup(group: GroupId): void;
  /** The same for a group that lives on elsewhere. The journal keeps its `tombstone`. */
  vacateGroup(group: GroupId, tombstone: RestoredGroup, done: () => void): void;
  readonly snapshots: SnapshotStore;
  /** Absent if no state machine has blobs. It is first called after the node's start. */
  readonly entryBlobs?: (() => EntryBlobs) | undefined;
  /** Absent if each group stands alone. It is first called after the node's start. */
  readonly stateGuard?: (() => StateGuard) | undefined;
  /** Whether the disk of a peer is stuck; see `DiskWatch`. It is first called after the start. */
  readonly isStuck: (id: NodeId) => boolean;
  /** Only a witness has it. */
  readonly handoff?: Handoff | undefined;
  /** Without it, a member that is behind a log gets a snapshot. */
  readonly missed?: MissedPort;
  /** Absent in the tests of the core, which clone no directory. */
  readonly directory?: DirectoryPort | undefined;
  /** Remembers, durably, which cluster this data directory belongs to. */
  readonly rememberCluster: (cluster: ClusterId) => void;
}

/** The identity and settings of a node. */
export interface NodeHostOptions extends Participation, SleepTimes {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly cluster: ClusterId | null;
  readonly version: string;
  readonly entryFormat: number;
  readonly abilities?: readonly string[];
  readonly clientAddress: Address;
  readonly plan: JoinPlan;
  /** Whether service discovery replaces `plan` after the start. */
  readonly usesDiscovery?: boolean;
  /** Initial content for a new cluster's first database; null for an empty database. */
  readonly initialData: InitialData | null;
  readonly storedData?: StoredData;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly compactBytes: number;
  /** When to sync the state machine to disk; null for the default. */
  readonly persist: PersistOptions | null;
  readonly trailingBytes: number;
  /**
   * Whether a leader may serve reads under a time-based lease, without contacting a majority. This
   * is safe only if the nodes' clocks run at nearly the same rate.
   */
  readonly leases: boolean;
  /** Chunk size for snapshot transfers, in bytes. */
  readonly snapshotPieceBytes: number;
  /** Beyond this many groups in memory, the least used sleep sooner. Default: no limit. */
  readonly awakeMax?: number | undefined;
  /** See `AwakeLimits`. Default: no limit. */
  readonly bookkeepingBytesMax?: number | undefined;
  /** While this many groups are in memory, no request wakes another. Default: no limit. */
  readonly openMax?: number | undefined;
  /** Once this many groups have been in memory, their heartbeats travel together. Default: 8. */
  readonly beatGroupsMin?: number | undefined;
}

/**
 * Whether a node stores only the log of `group`, and not its database. A node with the role
 * `witness` does this for every group except `CLUSTER_GROUP`, which holds the cluster's metadata.
 */
export function isWitness({ role }: Pick<Member, 'role'>, group: GroupId): boolean {
  return role === 'witness' && group !== CLUSTER_GROUP;
}

/** Returns what keeps a group's entries for other nodes, or null if this node has the database. */
export function handoffOf({ handoff }: Pick<NodePorts, 'handoff'>, group: GroupId): Handoff | null {
  return handoff === undefined || group === CLUSTER_GROUP ? null : handoff;
}
