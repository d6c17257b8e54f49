import type { Entry, Index } from '../raft/entry.ts';

/**
 * The state machine interface through which a replica uses a database. The leader executes commands
 * on the newest state and logs their changes. An entry becomes visible to readers on each node once
 * it is committed. Commands run only once, so they need not be deterministic.
 *
 * For each batch, the leader runs the commands (`Pending.run`), calls `seal` to get one entry with
 * their changes, and calls `added` with the entry's log index.
 *
 * A disk or memory failure is reported to `onFatal` and stops the node.
 */
export interface Machine {
  /** Index of the last applied entry. */
  readonly applied: Index;

  /** Digest of all entries up to `applied`: equal on all nodes at equal indexes. */
  readonly digest: string;

  /** Whether any command has changed the state since the last call of `seal`. */
  readonly hasChanges: boolean;

  /** Returns a log entry with all changes since the last call, even if there are none. */
  seal(): Uint8Array;

  /** Reports that the locally created entry `data` was appended at `index`, uncommitted. */
  added(index: Index, data: Uint8Array): void;

  /**
   * Runs the command whose `run` returned null on a worker thread. No other command runs until
   * `done` receives the transaction's entries, which take effect together with the last one. `done`
   * is not called after `follow`.
   */
  finish(done: (outcome: Finished) => void): void;

  /** Discards all uncommitted changes. Called when this node loses leadership. */
  follow(): void;

  /**
   * Applies the committed `normal` entries of a range that ends at `through`. Returns false if the
   * state is damaged; it is then unusable until `restore`.
   */
  apply(entries: readonly Entry[], through: Index): boolean;

  /** Makes the state durable and calls `done` with the durable index. */
  persist(done: (durable: Index) => void): void;

  /** Durably writes a snapshot to the new file `path` and calls `done` with its index. */
  snapshot(path: string, done: (outcome: SnapshotOutcome) => void): void;

  /** Durably replaces the state with the snapshot in `path` and calls `done` with its index. */
  restore(path: string, done: (applied: Index) => void): void;

  /** Called on a fatal error. The replica sets it before using the machine. */
  onFatal: (error: Error) => void;

  /** Called when corruption is found on disk. Set by the replica. */
  onDamaged: () => void;

  /** Finishes running work and closes files and threads. */
  close(): Promise<void>;
}

/** The output of a command that ran on a worker thread. */
export interface Finished {
  /** The transaction's log entries, in order and generated lazily; empty if nothing changed. */
  readonly entries: Iterable<Uint8Array>;
  /** Null if the command is incomplete: call `finish` again after appending the entries. */
  readonly result: Uint8Array | null;
  readonly transaction: TransactionState;
}

/**
 * The state of a client's interactive transaction. While it is `open`, only its own commands are
 * executed. `lost` means that it was aborted without the client asking.
 */
export type TransactionState = 'none' | 'open' | 'lost';

/** A copy of the state on disk, or why there is none. */
export type SnapshotOutcome =
  | { readonly ok: true; readonly index: Index; readonly bytes: number }
  | { readonly ok: false; readonly reason: string };
