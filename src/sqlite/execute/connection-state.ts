import type { TableRights } from '../request/table-rights.ts';
import type { Connection } from '../wasm/connection.ts';
import type { Statement } from '../wasm/statement.ts';
import type { ChangeRecorder } from './change-recorder.ts';
import { Guard } from './guard.ts';
import { SUSPEND_KEYS } from './pragmas.ts';
import { renewSchemaVersion } from './schema-check.ts';
import { textFrom } from './schema.ts';
import { Statements } from './statements.ts';
import { Watch } from './watch.ts';
import { type Budget, type Limits, NO_CHANGES, type Counters, type Settings } from './work.ts';

/** SQLITE_LIMIT_LENGTH, the ID of SQLite's limit on the size of a text, blob or row. */
const LIMIT_LENGTH = 0;

const NO_PRAGMAS: readonly string[] = [];

/** SQLite turns this PRAGMA off whenever a transaction ends, including an implicit one. */
const DEFER_KEYS = 'defer_foreign_keys';

/**
 * A connection and its state. Clients share it, so their temporary tables and per-request PRAGMAs
 * are reset when each request ends.
 */
export class ConnectionState {
  readonly connection: Connection;
  readonly guard: Guard;
  readonly watch: Watch;
  readonly statements: Statements;
  /** A monotonic clock in milliseconds, for measuring durations. */
  readonly now: () => number;
  /** Set when an error has aborted the client's transaction; the client must send ROLLBACK. */
  isAborted = false;
  /** Last inserted rowid and change count after the most recent client write. */
  numbers: Counters = NO_CHANGES;
  /** Records changed rows; null if recording is off. */
  readonly recorder: ChangeRecorder | null;
  /** Maximum size of a text, blob or row. */
  readonly valueBytesMax: number;
  #valueBytes: number;
  #settings: Settings = { foreignKeys: false, recursiveTriggers: false };
  /** Set when a request has changed the connection for good, so that it must be closed. */
  isSpoiled = false;
  readonly #begin: Statement | null;
  readonly #commit: Statement | null;
  #hasTemporary = false;
  /** PRAGMAs that are on until the request ends. */
  #pragmas = NO_PRAGMAS;

  constructor(connection: Connection, now: () => number, recorder: ChangeRecorder | null) {
    this.connection = connection;
    this.recorder = recorder;
    this.now = now;
    this.watch = new Watch(connection, now);
    this.guard = new Guard(connection, this.watch);
    recorder?.attach(connection, (read) => this.guard.asOwner(read));
    this.statements = new Statements(connection, this.guard, this.watch);
    this.valueBytesMax = connection.setLimit(LIMIT_LENGTH, -1);
    this.#valueBytes = this.valueBytesMax;
    this.#begin = connection.prepare('BEGIN').statement;
    this.#commit = connection.prepare('COMMIT').statement;
  }

  /** The database settings in effect on this connection. */
  get settings(): Settings {
    return this.#settings;
  }

  /**
   * Applies `change` to the connection's settings, and returns whether any setting changed.
   * Unchanged settings are not set again, because that would invalidate the prepared statements.
   */
  set(change: Partial<Settings>): boolean {
    const { foreignKeys, recursiveTriggers } = this.#settings;
    const settings = { ...this.#settings, ...change };
    const changesKeys = settings.foreignKeys !== foreignKeys;
    const changesTriggers = settings.recursiveTriggers !== recursiveTriggers;
    if (changesKeys) this.#pragma('foreign_keys', settings.foreignKeys);
    if (changesTriggers) this.#pragma('recursive_triggers', settings.recursiveTriggers);
    this.#settings = settings;
    return changesKeys || changesTriggers;
  }

  /** Starts a request, with optional resource limits (`budget`) and table permissions. */
  enter(budget: Budget | null, rights: TableRights | null): void {
    this.watch.reset(budget);
    this.guard.rights = rights;
    // By default, SQLite prepares some statements again for each new parameter value. Turn that off
    // for a request with resource limits or restricted table access. In such a request, the
    // authorizer rejects any statement that SQLite prepares again by itself.
    this.connection.hasFixedPlans = budget !== null || rights !== null;
    this.limitValues(budget?.valueBytesMax ?? this.valueBytesMax);
  }

  /** Sets the maximum size of a text, blob or row. */
  limitValues(bytes: number): void {
    if (bytes === this.#valueBytes) return;
    this.connection.setLimit(LIMIT_LENGTH, bytes);
    this.#valueBytes = bytes;
  }

  begin(): void {
    this.#run(this.#begin);
  }

  /**
   * Commits the transaction. The statement time limit applies, because a commit can be slow when
   * FTS5 merges its whole index.
   *
   * @throws {SqliteError} if a deferred foreign key is violated; the transaction then stays open
   */
  commit(limits: Limits): void {
    this.watch.enter(limits, false, this.#commit);
    try {
      this.#run(this.#commit);
    } finally {
      this.watch.leave();
    }
    this.recorder?.settle();
  }

  /** Rolls back the open transaction, unless SQLite has already done so. */
  rollback(): void {
    this.isAborted = false;
    if (!this.connection.inTransaction) return;
    this.connection.exec('ROLLBACK');
    this.recorder?.rollback();
  }

  /** If the write request that has just ended ran ANALYZE, makes all connections use the result. */
  shareStatistics(): void {
    if (!this.guard.hasSeenAnalyze) return;
    this.guard.hasSeenAnalyze = false;
    renewSchemaVersion(this.connection);
    this.statements.recheckSchema();
  }

  /** Notes that the request creates a temporary object, which is dropped when the request ends. */
  willCreateTemporary(): void {
    this.#hasTemporary = true;
  }

  /** Sets a PRAGMA until the end of the current request. */
  setForRequest(name: string, isOn: boolean): void {
    if (name === SUSPEND_KEYS && this.connection.inTransaction) return;
    this.#pragma(name, isOn);
    // This PRAGMA replaces LIKE by a function that indexes and generated columns may not use.
    this.isSpoiled ||= name === 'case_sensitive_like';
    const others = this.#pragmas.filter((other) => other !== name);
    this.#pragmas = isOn ? [...others, name] : others;
  }

  /** The names of the PRAGMAs that the current request has turned on, and that are still on. */
  get pragmas(): readonly string[] {
    if (this.#pragmas.includes(DEFER_KEYS) && !this.connection.defersForeignKeys)
      this.#pragmas = this.#pragmas.filter((name) => name !== DEFER_KEYS);
    return this.#pragmas;
  }

  /** Turns off the PRAGMAs that the current request has turned on, then turns on `names`. */
  restorePragmas(names: readonly string[]): void {
    for (const name of this.#pragmas) this.#pragma(name, false);
    for (const name of names) this.#pragma(name, true);
    this.#pragmas = names;
  }

  /** Cleans up after a request and its transaction, so that the next request is unaffected. */
  leave(): void {
    if (this.guard.isStale) this.statements.clear();
    this.guard.isStale = false;
    this.restorePragmas(NO_PRAGMAS);
    if (!this.#hasTemporary) return;
    this.#hasTemporary = false;
    // SQLite drops all temporary objects when `temp_store` changes, so change it and restore it.
    // Read the current value with a PRAGMA statement. `SELECT * FROM pragma_temp_store` would be
    // unsafe, because a client could create its own table with that name.
    const current = textFrom(this.connection, 'PRAGMA temp_store');
    const other = current === '2' ? '1' : '2';
    this.connection.exec(`PRAGMA temp_store = ${other}; PRAGMA temp_store = ${current}`);
  }

  /**
   * Saves and returns the last rowid and change count. Call after every write, even a failed one.
   */
  countChanges(): Counters {
    const { changes, lastInsertRowid } = this.connection;
    this.numbers = { changes, lastInsertRowid };
    return this.numbers;
  }

  /** Restores the values that `last_insert_rowid()` and `changes()` had on another connection. */
  restoreCounters(numbers: Counters): void {
    this.numbers = numbers;
    this.guard.asOwner(() => {
      this.connection.exec(`
        CREATE TEMP TABLE quorlite_counted(n);
        INSERT INTO quorlite_counted WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c)
          SELECT n FROM c LIMIT ${numbers.changes};
        DROP TABLE quorlite_counted`);
    });
    this.connection.lastInsertRowid = numbers.lastInsertRowid;
  }

  /**
   * Resets the change count and the last inserted rowid. This keeps a client with restricted table
   * access from seeing the values that another client's write left behind.
   */
  resetCounters(): void {
    this.numbers = NO_CHANGES;
    this.connection.lastInsertRowid = 0n;
  }

  #pragma(name: string, isOn: boolean): void {
    if (name === SUSPEND_KEYS) {
      this.#pragma('foreign_keys', !isOn && this.#settings.foreignKeys);
      return;
    }
    this.guard.asOwner(() => {
      this.connection.exec(`PRAGMA ${name} = ${isOn ? 'ON' : 'OFF'}`);
    });
    if (name === DEFER_KEYS) this.connection.defersForeignKeys = isOn;
  }

  #run(statement: Statement | null): void {
    try {
      statement?.step();
    } finally {
      statement?.reset();
    }
  }
}
