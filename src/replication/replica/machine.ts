import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Entry, Index } from '../raft/entry.ts';

/**
 * The state machine interface through which a replica uses a database. The leader executes commands
 * on the newest state, which includes uncommitted changes, and logs what they changed. An entry
 * becomes visible to readers on each node once it is committed. Commands run only once, so they
 * need not be deterministic.
 *
 * For each batch, the leader runs the commands (`Pending.run`), calls `finish` to get one entry
 * with their changes, and calls `added` with the entry's log index.
 *
 * A disk or memory failure is reported to `onFatal` and stops the node.
 */
export interface Machine {
  /** Index of the last applied entry. */
  readonly applied: Index;

  /** A hash of all applied entries. Nodes that have applied the same index have the same digest. */
  readonly digest: string;

  /** The size of the state. Default: unknown. */
  readonly bytes?: number;

  /** Memory that grows with the commands, such as replies, and that only `close` frees. */
  readonly bookkeepingBytes?: number;

  /** Whether the newest entry is in the middle of a transaction. `finish` then discards that. */
  readonly hasUnfinished?: boolean;

  /** How long the periodic checkpoint of the present changes may be put off. Default: 0. */
  readonly checkpointDelayMs?: number;

  /** Whether the commands come from a program that stays, so that more are to be expected. */
  readonly hasResidentWriter?: boolean;

  /** Absent if the state needs no disk space beyond its log. A full disk is then fatal. */
  readonly room?: MachineRoom | undefined;

  /** Whether any command has changed the state since the last call of `finish`. */
  readonly hasChanges: boolean;

  /**
   * Returns a log entry with all changes made since the previous call. An entry is returned even if
   * nothing has changed.
   */
  finish(): Uint8Array;

  /**
   * Reports that the entry `data`, which this node created, is now in the log at `index`. It is not
   * committed yet.
   */
  added(index: Index, data: Uint8Array): void;

  /** Discards all uncommitted changes. Called when this node loses leadership. */
  follow(): void;

  /**
   * Applies committed entries and advances `applied` to `through`. `entries` omits no-op and
   * configuration entries. Returns false if the state is damaged; it is then unusable until
   * `restore` is called. It also returns false if it waits for `room`. `applied` may then fall.
   */
  apply(entries: readonly Entry[], through: Index): boolean;

  /** Writes a checkpoint, then calls `done` with the last log index whose changes are durable. */
  persist(done: (durable: Index) => void): void;

  /** Durably writes a snapshot to the new file `path` and calls `done` with its index. */
  snapshot(path: string, done: (outcome: SnapshotOutcome) => void): void;

  /** Gives the bytes that `snapshot` would write, without a file. Gives null if it cannot now. */
  viewSnapshot?(done: (view: SnapshotView | null) => void): void;

  /**
   * Durably replaces the state with the snapshot in `path` and calls `done` with its index. The
   * file must be durable. It may become part of the state, so the caller must delete `path`.
   */
  restore(path: string, done: (applied: Index) => void): void;

  /**
   * Whether `apply` would succeed. No file changes, so the entries need not be committed.
   * Afterwards, only `close` may be called.
   */
  tryEntries?(entries: readonly Entry[]): boolean;

  /** Called on a fatal error. The replica sets it before using the machine. */
  onFatal: (error: Error) => void;

  /** Called when corruption is found on disk. Set by the replica. */
  onDamaged: () => void;

  /** While another voter's disk is full, a leader runs only commands that fit a full disk. */
  readonly fullDisk?: { readonly fullVoter: NodeId | null } | undefined;

  /** Called when the disk lacks room for an entry or a leader's changes. Set by the replica. */
  onNoRoom?: () => void;

  /** Waits for work in progress to end, then closes the files and stops the threads. */
  close(): Promise<void>;
}

/** How a state machine stays behind on a full disk. What measures may throw a `QuorliteError`. */
export interface MachineRoom {
  /** Whether the machine applies nothing until `resume` has succeeded, or `restore`. */
  readonly isWaiting: boolean;
  /** What `resume` has last found missing, or 0. */
  readonly lackingBytes: number;
  /** The last entry of the last transaction that was applied whole. */
  readonly completeIndex: Index;
  /** Whether the unfinished transaction has taken room that checkpoints need. */
  isOverdrawn(): boolean;
  /** Ends the wait if the disk has room. Returns whether it has. */
  resume(): boolean;
  /** Returns to `completeIndex`, and waits until `logBytes` fit beside the pages. */
  giveUp(logBytes: number): void;
}

/** What executing a command in a batch led to. */
export type Executed =
  | { readonly kind: 'done'; readonly result: Uint8Array }
  /** The command had no effect. The reason may depend on uncommitted entries. */
  | { readonly kind: 'refused'; readonly error: QuorliteError }
  | Exclusive;

/** A command that has no result of its own. */
export const DONE: Executed = { kind: 'done', result: NO_BYTES };

/**
 * The rest of a command that no other may overlap: a long write, or a request of an interactive
 * transaction. All earlier changes are in the log before `run` is called.
 */
export interface Exclusive {
  readonly kind: 'exclusive';
  /** Whether an earlier part of the command may commit without this one. */
  readonly isSplit: boolean;
  /** Calls `done`, possibly at once, unless this node loses leadership first. */
  readonly run: (done: (finished: Finished) => void) => void;
}

/**
 * The output of an exclusive command. Its log entries are generated lazily, and take effect
 * together, when the last one is applied.
 */
export type Finished = { readonly entries: Iterable<Uint8Array> } & (
  | { readonly kind: 'part'; readonly rest: Exclusive }
  /** The command had no effect, and its transaction has ended. */
  | { readonly kind: 'refused'; readonly error: QuorliteError }
  | {
      readonly kind: 'whole';
      readonly result: Uint8Array;
      readonly transaction: TransactionState;
      /** Whether the transaction is open, and its results would be the same on committed data. */
      readonly isSettled: boolean;
    }
);

/**
 * The state of a client's interactive transaction. While it is `open`, only its own commands are
 * executed. `lost` means that it was aborted without the client asking.
 */
export type TransactionState = 'none' | 'open' | 'lost';

/** The log index and size of a snapshot that was written, or the reason why writing it failed. */
export type SnapshotOutcome =
  | { readonly ok: true; readonly index: Index; readonly bytes: number }
  | { readonly ok: false; readonly reason: string };

/** The bytes of a snapshot. Read them once from start to end; after that, in any order. */
export interface SnapshotView {
  readonly index: Index;
  /** Like `DiskFile.read`. Throws if the snapshot is damaged, or could not be kept. */
  read(into: Uint8Array, position: number): number;
  close(): void;
}
