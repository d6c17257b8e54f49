/**
 * The simulation events and state that invariant checks can observe. The checks do not influence
 * the simulation, except that the first failed check ends it.
 */
import type { NodeId } from '../../src/base/pure/ids.ts';
import type { Forward } from '../../src/replication/chain/message.ts';
import type { Config } from '../../src/replication/raft/config.ts';
import type { Role, SnapshotMark, Write } from '../../src/replication/raft/effects.ts';
import type { Entry, HardState, Index, Term } from '../../src/replication/raft/entry.ts';
import type { Message } from '../../src/replication/raft/message.ts';
import type { GlobalLog } from './global-log.ts';
import type { Level } from './history.ts';
import type { LogMirror } from './mirror.ts';

/** Thrown when an invariant is violated. It ends the run. */
export class Violation extends Error {
  override readonly name = 'Violation';
  /** The id of the invariant, such as `I1`. */
  readonly invariant: string;

  constructor(invariant: string, message: string) {
    super(`[${invariant}] ${message}`);
    this.invariant = invariant;
  }
}

/** A node's consensus status, as reported by its Raft or chain replication code. */
export interface CoreView {
  readonly term: Term;
  readonly role: Role;
  readonly leader: NodeId | null;
  readonly commit: Index;
  readonly first: Index;
  readonly last: Index;
  readonly config: Config;
  readonly recovering: boolean;
}

/** The fields of a node's consensus status that are cheap to read. */
export type CoreSummary = Pick<CoreView, 'role' | 'term' | 'commit' | 'config'>;

/** The state of one node that the invariants track. It survives process restarts. */
export interface WatchedNode {
  readonly number: number;
  readonly id: NodeId;
  /**
   * The node's log, including writes that were submitted to the journal but are not durable yet.
   */
  readonly submitted: LogMirror;
  /** The part of the node's log that the journal has reported as durable. */
  readonly durable: LogMirror;
  /** Writes passed to the journal but not yet reported as durable. */
  readonly pending: Write[];
  /** The node's consensus status after the last event; null if the node is not running. */
  core: CoreView | null;
  applied: Index;
  /** A serial number that identifies the node's current process. It changes at each restart. */
  lifetime: number;
  /** True if the disk was corrupted or wiped, so acknowledged writes may be lost. */
  tainted: boolean;
  /** A database page was corrupted. The node may not have detected it yet. */
  hasCorruptPage: boolean;
  /** The node has detected corruption, and its state has not been replaced yet. */
  damaged: boolean;
  /** How often the node's state was replaced by a snapshot. */
  replaced: number;
  /** The number of requests that the replica has not completed yet. */
  pendingRequests: number;
}

/** The state of the simulation that the invariants can inspect. */
export interface World {
  readonly nodes: readonly WatchedNode[];
  readonly globalLog: GlobalLog;
  readonly electionTimeoutMs: number;
  /** Returns global simulation time. */
  now(): number;
}

/** The state that a process recovered from its disk. */
export interface RecoveredState {
  readonly hardState: HardState;
  readonly mark: SnapshotMark | null;
  readonly entries: readonly Entry[];
  readonly commit: Index;
  readonly recovering: string | null;
}

/**
 * A rule that must hold at every simulation step. Its handlers throw a `Violation` if it does not.
 * They must not affect the simulated nodes.
 */
export interface Invariant {
  readonly id: string;
  /** Called when the node passes a write to its journal. `node.submitted` is updated later. */
  onWrite?(world: World, node: WatchedNode, journalWrite: JournalWrite): void;
  /** Called when the journal reports a write as durable. `node.durable` already includes it. */
  onDurable?(world: World, node: WatchedNode, write: Write): void;
  /** Called when the node's consensus status changes. `change.before` is null after a restart. */
  onCore?(world: World, node: WatchedNode, change: CoreChange): void;
  onApply?(world: World, node: WatchedNode, range: AppliedRange): void;
  /** Called when the node sends a Raft message. */
  onSend?(world: World, node: WatchedNode, message: Message): void;
  /** Called when the node forwards entries to the next member of a chain. */
  onForward?(world: World, node: WatchedNode, message: Forward): void;
  /** Called when the node receives a Raft message. */
  onReceive?(world: World, node: WatchedNode, message: Message): void;
  /** Called at the end of an event loop turn, if the node was the leader when the turn began. */
  onTurn?(world: World, node: WatchedNode, core: CoreSummary): void;
  /** Called when a starting process has recovered its state from disk. */
  onRestart?(world: World, node: WatchedNode, start: Restart): void;
  /** Called just before the node executes a command. */
  onExecute?(world: World, node: WatchedNode, status: ExecutionStatus): void;
  /** Called when the node starts to read its local database. */
  onRead?(world: World, node: WatchedNode): void;
  /** Called when the node has answered a read from its local database. */
  onServed?(world: World, node: WatchedNode, read: ServedRead): void;
}

/** The status of a node at the time it executes a command. */
export interface ExecutionStatus {
  readonly role: Role;
  readonly term: Term;
  /** The term of the last applied entry; null if that entry is not in the log. */
  readonly appliedTerm: Term | null;
}

/** A read that a node answered. */
export interface ServedRead {
  readonly level: Level;
  /** The log index of the state that the read saw. */
  readonly version: Index;
  /** The node's term when the read started. */
  readonly term: Term;
}

/** A write that a node is passing to its journal, and the node's consensus status at that time. */
export interface JournalWrite {
  readonly write: Write;
  readonly core: CoreSummary | null;
}

/** A node's consensus status (role, term and so on) before and after a simulation step. */
export interface CoreChange {
  readonly before: CoreView | null;
  readonly after: CoreView;
}

/** A range of entries that a state machine applied. */
export interface AppliedRange {
  readonly entries: readonly Entry[];
  readonly after: Index;
  readonly through: Index;
  /** The database digest before the entries were applied. */
  readonly before: string;
  /** The database digest after the entries were applied. */
  readonly digest: string;
}

/**
 * The state that a restarted process found on disk (`found`), and the writes that were in progress
 * when the previous process ended (`pending`).
 */
export interface Restart {
  readonly found: RecoveredState | null;
  readonly pending: readonly Write[];
}
