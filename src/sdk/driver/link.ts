/**
 * What both drivers make of a `Store`. These invariants hold:
 *
 * - The application never sees an `SqliteError` of ours, only what `Dialect.errorOf` makes of it.
 * - An exception of the application never passes through SQLite. It is kept, SQLite gets an
 *   ordinary error, and the call that ran the statement throws the kept exception.
 * - No call enters SQLite without room on the stack.
 */

import type { Connection, Prepared } from '../../sqlite/wasm/connection.ts';
import { RESULT, SqliteError } from '../../sqlite/wasm/errors.ts';
import { probeStack } from '../../sqlite/wasm/stack-probe.ts';
import type { Statement } from '../../sqlite/wasm/statement.ts';
import type { Resource } from './abandoned.ts';
import { Store, type StoreOptions } from './store/store.ts';

/** Where the two drivers differ. */
export interface Dialect {
  readonly errorOf: (error: SqliteError) => Error;
  /** The default of `PRAGMA cache_size`. */
  readonly cacheSize: number;
  /** `Store.prepare`, perhaps with more syntax. */
  readonly prepare: (store: Store, sql: string, from: number) => Prepared;
}

/** Why `loadExtension` fails, and what to do. */
export const NO_EXTENSIONS: string =
  'quorlite runs SQLite as WebAssembly, which cannot load C extensions. Define the functions in ' +
  'JavaScript, or open this database with the original module';

/** What SQLite gets in place of an exception of the application. */
const THROWN = new SqliteError(RESULT.error, 'a callback has thrown an exception');

/** Half of SQLite's own stack, which has no guard. Queries inside callbacks add up on it. */
const NESTED_STACK_BYTES_MAX = 262_144;

/** How many callbacks of any connection have not returned. */
let callbacksRunning = 0;

/** One connection of an application. */
export class Link implements Resource {
  readonly store: Store;
  readonly connection: Connection;
  /** The queries that have a statement in SQLite's heap. They remove themselves. */
  readonly queries: Set<Resource> = new Set();
  /** Backups and sessions, which must not outlive the connection. They remove themselves. */
  readonly resources: Set<Resource> = new Set();
  isOpen = true;
  /** Changes when all queries are finalized. */
  generation = 0;
  /** How many callbacks of this connection have not returned. */
  callbacks = 0;
  readonly #dialect: Dialect;
  #thrown: { readonly error: unknown } | null = null;

  /** Opens `path` with foreign keys on, and with strings only in single quotes. */
  constructor(path: string, options: StoreOptions, dialect: Dialect) {
    this.#dialect = dialect;
    probeStack();
    try {
      this.store = new Store(path, options);
    } catch (error) {
      throw this.failure(error);
    }
    this.connection = this.store.connection;
    this.connection.configure('foreignKeys', true);
    this.connection.configure('doubleQuotedInQueries', false);
    this.connection.configure('doubleQuotedInSchema', false);
    this.#setCacheSize();
  }

  get inTransaction(): boolean {
    return this.isOpen && !this.connection.isLost && this.connection.inTransaction;
  }

  /** Precedes each call into SQLite. @throws {RangeError} if the stack is too full for that */
  enter(): void {
    probeStack();
    if (callbacksRunning === 0 || !this.isOpen || this.connection.isLost) return;
    if (this.connection.stackBytes > NESTED_STACK_BYTES_MAX)
      throw new RangeError('Maximum call stack size exceeded');
  }

  /** Follows a call that has succeeded. Throws what a callback threw, which SQLite may ignore. */
  leave(): void {
    if (this.#thrown !== null) throw this.failure(THROWN);
  }

  /** Follows a call that has thrown `error`. Returns what the application must get. */
  failure(error: unknown): unknown {
    const thrown = this.#thrown;
    this.#thrown = null;
    if (thrown !== null) return thrown.error;
    return error instanceof SqliteError ? this.#dialect.errorOf(error) : error;
  }

  /** Makes a call into SQLite that touches no page, or that goes through `store` itself. */
  call<T>(act: () => T): T {
    this.enter();
    try {
      const result = act();
      this.leave();
      return result;
    } catch (error) {
      throw this.failure(error);
    }
  }

  /** Makes a call into SQLite that is no statement, and may read or write pages. */
  run<T>(act: () => T): T {
    return this.call(() => this.store.run(act));
  }

  /**
   * Runs code of the application during a call into SQLite. After its first exception, no more of
   * it runs in that call.
   *
   * @throws {SqliteError} for SQLite, if `act` throws
   */
  callback<T>(act: () => T): T {
    if (this.#thrown !== null) throw THROWN;
    this.callbacks++;
    callbacksRunning++;
    try {
      return act();
    } catch (error) {
      if (error instanceof SqliteError) throw error;
      this.#thrown = { error };
      throw THROWN;
    } finally {
      this.callbacks--;
      callbacksRunning--;
    }
  }

  /** Like `callback`, where SQLite takes no error. Returns `refusal` if `act` throws. */
  decide<T>(act: () => T, refusal: T): T {
    try {
      return this.callback(act);
    } catch (error) {
      this.#thrown ??= { error };
      return refusal;
    }
  }

  /** Prepares the statement of `sql` that begins at `from`. @throws {SqliteError} */
  prepare(sql: string, from: number): Prepared {
    return this.#dialect.prepare(this.store, sql, from);
  }

  /** Runs a script. If there is an `observer`, it gets each statement, and must call `run`. */
  exec(sql: string, observer: ((statement: Statement, run: () => void) => void) | null): void {
    this.call(() => {
      for (let at = 0; at < sql.length;) {
        const { statement, end } = this.prepare(sql, at);
        at = end;
        if (statement === null) continue;
        const run = (): void => {
          while (this.store.step(statement));
          this.store.reset(statement);
        };
        try {
          if (observer === null) run();
          else observer(statement, run);
        } finally {
          statement.finalize();
        }
      }
    });
  }

  /** Makes all queries unusable. */
  finalizeQueries(): void {
    this.call(() => {
      this.generation++;
      inAnyCase([...this.queries].map((query) => () => query.release()));
    });
  }

  /** Closes the connection, and rolls back an open transaction. */
  release(): void {
    if (!this.isOpen) return;
    this.call(() => {
      this.isOpen = false;
      this.generation++;
      const releases = [...this.queries, ...this.resources].map((one) => () => one.release());
      inAnyCase([...releases, () => this.store.close()]);
    });
  }

  /** The PRAGMA reads the schema. The originals report a damaged file only at its first use. */
  #setCacheSize(): void {
    try {
      this.store.prepare(`PRAGMA cache_size = ${this.#dialect.cacheSize}`, 0).statement?.finalize();
    } catch (error) {
      if (!(error instanceof SqliteError)) throw error;
    }
  }
}

/** Runs all `steps`, and then throws the first exception among them. */
function inAnyCase(steps: readonly (() => void)[]): void {
  const errors: unknown[] = [];
  for (const step of steps) {
    try {
      step();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
