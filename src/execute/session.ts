import type { TableRights } from '../command/table-rights.ts';
import type { Connection } from '../engine/connection.ts';
import type { Statement } from '../engine/statement.ts';
import type { ChangeRecorder } from './change-recorder.ts';
import { Guard } from './guard.ts';
import { textFrom } from './schema.ts';
import { Statements } from './statements.ts';
import { Watch } from './watch.ts';
import { type Budget, type Limits, NO_CHANGES, type Numbers, type Settings } from './work.ts';

/** SQLITE_LIMIT_LENGTH: bytes of a text, a blob or a row. */
const LIMIT_LENGTH = 0;

/**
 * Generates SQL that drops all temporary objects, including SQLite's internal ones, by changing
 * `temp_store` and changing it back.
 */
const SELECT_DROP = `
  SELECT format('PRAGMA temp_store = %d; PRAGMA temp_store = %d',
    iif(temp_store = 2, 1, 2), temp_store)
  FROM pragma_temp_store`;

/**
 * A connection and its state. Clients share it, so their temporary tables and per-request PRAGMAs
 * are reset when each request ends.
 */
export class Session {
  readonly connection: Connection;
  readonly guard: Guard;
  readonly watch: Watch;
  readonly statements: Statements;
  /** A monotonic clock in milliseconds, for measuring durations. */
  readonly now: () => number;
  /** Set when an error has aborted the client's transaction; the client must send ROLLBACK. */
  isLost = false;
  /** Last inserted rowid and change count after the most recent client write. */
  numbers: Numbers = NO_CHANGES;
  /** Records changed rows; null if recording is off. */
  readonly recorder: ChangeRecorder | null;
  /** Maximum size of a text, blob or row. */
  readonly valueBytesMax: number;
  #valueBytes: number;
  #settings: Settings = { foreignKeys: false, recursiveTriggers: false };
  readonly #begin: Statement | null;
  readonly #commit: Statement | null;
  #hasTemporary = false;
  /** PRAGMAs that are on until the request ends. */
  readonly #pragmas = new Set<string>();

  constructor(connection: Connection, now: () => number, recorder: ChangeRecorder | null) {
    this.connection = connection;
    this.recorder = recorder;
    this.now = now;
    this.watch = new Watch(connection, now);
    this.guard = new Guard(connection, this.watch);
    recorder?.attach(connection, (read) => this.guard.asOwner(read));
    this.statements = new Statements(connection, this.guard);
    this.valueBytesMax = connection.setLimit(LIMIT_LENGTH, -1);
    this.#valueBytes = this.valueBytesMax;
    this.#begin = connection.prepare('BEGIN').statement;
    this.#commit = connection.prepare('COMMIT').statement;
  }

  /** The database settings in effect on this connection. */
  get settings(): Settings {
    return this.#settings;
  }

  /** Applies `change`. Returns false if nothing changed, so prepared statements stay valid. */
  set(change: Partial<Settings>): boolean {
    const { foreignKeys, recursiveTriggers } = this.#settings;
    const settings = { ...this.#settings, ...change };
    const isNew = settings.foreignKeys !== foreignKeys;
    const isOther = settings.recursiveTriggers !== recursiveTriggers;
    if (isNew) this.#pragma('foreign_keys', settings.foreignKeys);
    if (isOther) this.#pragma('recursive_triggers', settings.recursiveTriggers);
    this.#settings = settings;
    return isNew || isOther;
  }

  /** Starts a request, with an optional budget and the client's table rights. */
  enter(budget: Budget | null, rights: TableRights | null): void {
    this.watch.reset(budget);
    this.guard.rights = rights;
    // Avoid re-prepares: each would move the request to a worker or need a new rights check.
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
   * Commits within the statement time limit, since FTS5 may merge its whole index at commit.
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
    this.isLost = false;
    if (!this.connection.inTransaction) return;
    this.connection.exec('ROLLBACK');
    this.recorder?.rollback();
  }

  /** Notes that the request creates a temporary object, which `leave` must drop. */
  willCreateTemporary(): void {
    this.#hasTemporary = true;
  }

  /** Sets a PRAGMA for this request only; `leave` turns it off again. */
  setForRequest(name: string, isOn: boolean): void {
    this.#pragma(name, isOn);
    this.#pragmas.add(name);
  }

  /** Cleans up after a request and its transaction, so that the next request is unaffected. */
  leave(): void {
    if (this.guard.isStale) this.statements.clear();
    this.guard.isStale = false;
    if (this.#pragmas.size > 0) {
      for (const name of this.#pragmas) this.#pragma(name, false);
      this.#pragmas.clear();
    }
    if (!this.#hasTemporary) return;
    this.#hasTemporary = false;
    this.connection.exec(textFrom(this.connection, SELECT_DROP));
  }

  /** Updates `numbers` from the connection after a write has succeeded or failed. */
  countChanges(): Numbers {
    const { changes, lastInsertRowid } = this.connection;
    this.numbers = { changes, lastInsertRowid };
    return this.numbers;
  }

  /** Restores the values that `last_insert_rowid()` and `changes()` had on another connection. */
  recall(numbers: Numbers): void {
    this.numbers = numbers;
    this.connection.exec(`
      CREATE TEMP TABLE counted(n);
      INSERT INTO counted WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c)
        SELECT n FROM c LIMIT ${numbers.changes};
      DROP TABLE counted`);
    this.connection.lastInsertRowid = numbers.lastInsertRowid;
  }

  /** Resets the counters, so that a restricted client cannot see another client's last rowid. */
  forgetNumbers(): void {
    this.numbers = NO_CHANGES;
    this.connection.lastInsertRowid = 0n;
  }

  #pragma(name: string, isOn: boolean): void {
    this.guard.asOwner(() => {
      this.connection.exec(`PRAGMA ${name} = ${isOn ? 'ON' : 'OFF'}`);
    });
  }

  #run(statement: Statement | null): void {
    try {
      statement?.step();
    } finally {
      statement?.reset();
    }
  }
}
