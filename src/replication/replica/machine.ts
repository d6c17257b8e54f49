import type { Entry, Index } from '../raft/entry.ts';

/**
 * The state machine interface through which a replica uses a database. The leader executes commands
 * on the newest state, which includes uncommitted changes, and logs what they changed. An entry
 * becomes visible to readers on each node once it is committed. Commands run only once, so they
 * need not be deterministic.
 *
 * For each batch, the leader runs the commands (`Pending.run`), calls `seal` to get one entry with
 * their changes, and calls `added` with the entry's log index.
 *
 * A disk or memory failure is reported to `onFatal` and stops the node.
 */
export interface Machine {
  /** Index of the last applied entry. */
  readonly applied: Index;

  /** A hash of all applied entries. Nodes that have applied the same index have the same digest. */
  readonly digest: string;

  /** Whether any command has changed the state since the last call of `seal`. */
  readonly hasChanges: boolean;

  /**
   * Returns a log entry with all changes made since the previous call. An entry is returned even if
   * nothing has changed.
   */
  seal(): Uint8Array;

  /**
   * Reports that the entry `data`, which this node created, is now in the log at `index`. It is not
   * committed yet.
   */
  added(index: Index, data: Uint8Array): void;

  /**
   * Completes the current command, on a worker thread if necessary. Called when the command could
   * not finish within its batch (`Pending.run` returned null).
   *
   * No other command runs until `done` is called with the resulting log entries. These entries
   * take effect together, when the last one is applied. If this node loses leadership
   * before the command finishes, `done` is never called.
   */
  finish(done: (outcome: Finished) => void): void;

  /** Discards all uncommitted changes. Called when this node loses leadership. */
  follow(): void;

  /**
   * Applies committed entries and advances `applied` to `through`. `entries` omits no-op and
   * configuration entries. Returns false if the state is damaged; it is then unusable until
   * `restore` is called.
   */
  apply(entries: readonly Entry[], through: Index): boolean;

  /** Writes a checkpoint, then calls `done` with the last log index whose changes are durable. */
  persist(done: (durable: Index) => void): void;

  /** Durably writes a snapshot to the new file `path` and calls `done` with its index. */
  snapshot(path: string, done: (outcome: SnapshotOutcome) => void): void;

  /** Durably replaces the state with the snapshot in `path` and calls `done` with its index. */
  restore(path: string, done: (applied: Index) => void): void;

  /** Called on a fatal error. The replica sets it before using the machine. */
  onFatal: (error: Error) => void;

  /** Called when corruption is found on disk. Set by the replica. */
  onDamaged: () => void;

  /** Waits for work in progress to end, then closes the files and stops the threads. */
  close(): Promise<void>;
}

/** The output of a command that ran on a worker thread. */
export interface Finished {
  /** The transaction's log entries, in order and generated lazily; empty if nothing changed. */
  readonly entries: Iterable<Uint8Array>;
  /**
   * The command's result, or null if the command has more to execute. In that case, append the
   * entries and call `finish` again.
   */
  readonly result: Uint8Array | null;
  readonly transaction: TransactionState;
  /** Whether the transaction is open, and its results would be the same on committed data. */
  readonly isSettled?: boolean | undefined;
}

/**
 * The state of a client's interactive transaction. While it is `open`, only its own commands are
 * executed. `lost` means that it was aborted without the client asking.
 */
export type TransactionState = 'none' | 'open' | 'lost';

/** The log index and size of a snapshot that was written, or the reason why writing it failed. */
export type SnapshotOutcome =
  | { readonly ok: true; readonly index: Index; readonly bytes: number }
  | { readonly ok: false; readonly reason: string };
