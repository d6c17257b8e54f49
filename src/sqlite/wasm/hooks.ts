import type { Instance } from './instance.ts';
import type { Program } from './program.ts';
import { RowChange } from './row-change.ts';

/**
 * Decides whether a statement may perform an action. Returns 0 (SQLITE_OK), 1 (SQLITE_DENY) or 2
 * (SQLITE_IGNORE). For the action codes, see https://www.sqlite.org/c3ref/c_alter_table.html.
 */
export type Authorizer = (
  ...action: [
    action: number,
    first: string | null,
    second: string | null,
    database: string | null,
    trigger: string | null,
  ]
) => number;

/** A query that a function is about to run. */
export interface Nested {
  readonly program: Program;
}

/** Returns whether the statement must stop. */
export type Progress = (nested?: Nested) => boolean;

/** Learns from SQLite what a connection changes. Its methods must not use the connection. */
export interface ChangeListener {
  /** Called for each row before it is changed, in the order of the changes. */
  onChange(change: RowChange): void;
  /** Called when a transaction that has written is committed. */
  onCommit(): void;
  /** Called when a transaction is rolled back: on request, by an error, or by `close`. */
  onRollback(): void;
}

const SIGNATURES = {
  authorize: 'iiiiii:i',
  progress: 'i:i',
  busy: 'ii:i',
  change: 'iiiiiJJ:',
  commit: 'i:i',
  rollback: 'i:',
  compare: 'iiiii:i',
} as const;

/**
 * The value that SQLite receives if a hook throws. From an authorizer it means SQLITE_DENY, and
 * from a progress handler it interrupts the statement.
 */
const REFUSE = 1;

/** The authorizers, progress handlers and change listeners of one SQLite instance's connections. */
export class Hooks {
  readonly #instance: Instance;
  readonly #pointers: Record<keyof typeof SIGNATURES, number>;
  /** Keyed by the connection's address, which SQLite passes to the callback. */
  readonly #authorizers = new Map<number, Authorizer>();
  readonly #progress = new Map<number, Progress>();
  readonly #busy = new Map<number, () => boolean>();
  readonly #listeners = new Map<number, ChangeListener>();

  constructor(instance: Instance) {
    this.#instance = instance;
    const { heap } = instance;
    const change = new RowChange(instance);
    this.#pointers = instance.addCallbacks(
      SIGNATURES,
      {
        authorize: (db = 0, action = 0, ...details) => {
          const [first = null, second = null, database = null, trigger = null] = details.map((at) =>
            heap.cStringOrNull(at),
          );
          const decide = this.#authorizers.get(db);
          return decide?.(action, first, second, database, trigger) ?? REFUSE;
        },
        progress: (db) => ((this.#progress.get(db)?.() ?? true) ? 1 : 0),
        busy: (db) => (this.#busy.get(db)?.() === true ? 1 : 0),
        commit: (db) => {
          // A nonzero result turns the commit into a rollback.
          if (instance.hasThrown) return 1;
          const listener = this.#listeners.get(db);
          // SQLite calls this hook before it writes. If that fails, the rollback hook follows.
          if (listener !== undefined) instance.onReturn = () => listener.onCommit();
          return 0;
        },
        rollback: (db) => {
          instance.onReturn = null;
          this.#listeners.get(db)?.onRollback();
          return 0;
        },
        compare: (...[, leftBytes = 0, left = 0, rightBytes = 0, right = 0]) =>
          heap.buffer.compare(heap.buffer, right, right + rightBytes, left, left + leftBytes),
        change: (...[, db = 0, kind = 0, database = 0, table = 0, before, after]) => {
          change.set(db, kind, database, table);
          // The rowids are 64-bit integers, which WebAssembly passes as BigInts.
          change.rowidBefore = before as unknown as bigint;
          change.rowidAfter = after as unknown as bigint;
          this.#listeners.get(db)?.onChange(change);
          return 0;
        },
      },
      REFUSE,
    );
  }

  /** Keeps a new connection from committing after an error that SQLite has ignored. */
  watch(db: number): void {
    this.#instance.c.sqlite3_commit_hook(db, this.#pointers.commit, db);
  }

  setAuthorizer(db: number, decide: Authorizer | null): void {
    if (decide === null) this.#authorizers.delete(db);
    else this.#authorizers.set(db, decide);
    const pointer = decide === null ? 0 : this.#pointers.authorize;
    this.#instance.c.sqlite3_set_authorizer(db, pointer, db);
  }

  /** Allows everything during `run`. Unlike `setAuthorizer`, it expires no statement. */
  withoutAuthorizer(db: number, run: () => void): void {
    const decide = this.#authorizers.get(db);
    if (decide === undefined) return run();
    this.#authorizers.set(db, () => 0);
    try {
      run();
    } finally {
      this.#authorizers.set(db, decide);
    }
  }

  setProgress(db: number, steps: number, ask: Progress | null): void {
    if (ask === null) this.#progress.delete(db);
    else this.#progress.set(db, ask);
    const pointer = ask === null ? 0 : this.#pointers.progress;
    this.#instance.c.sqlite3_progress_handler(db, steps, pointer, db);
  }

  setBusyHandler(db: number, triesAgain: () => boolean): void {
    this.#busy.set(db, triesAgain);
    this.#instance.c.sqlite3_busy_handler(db, this.#pointers.busy, db);
  }

  /** Asks the progress handler of `db`, for a function that runs for long or runs `nested`. */
  mustStop(db: number, nested?: Nested): boolean {
    return this.#progress.get(db)?.(nested) ?? false;
  }

  setChangeListener(db: number, listener: ChangeListener | null): void {
    if (listener === null) this.#listeners.delete(db);
    else this.#listeners.set(db, listener);
    const { c } = this.#instance;
    c.sqlite3_preupdate_hook(db, listener === null ? 0 : this.#pointers.change, db);
    c.sqlite3_rollback_hook(db, listener === null ? 0 : this.#pointers.rollback, db);
  }

  addBinaryCollation(db: number, name: string): void {
    const text = this.#instance.allocateText(name);
    this.#instance.c.sqlite3_create_collation(db, text, 1, 0, this.#pointers.compare);
    this.#instance.c.free(text);
  }

  /** Drops the callbacks of a connection that closes. */
  forget(db: number): void {
    this.#listeners.get(db)?.onRollback();
    this.#authorizers.delete(db);
    this.#progress.delete(db);
    this.#busy.delete(db);
    this.#listeners.delete(db);
  }
}
