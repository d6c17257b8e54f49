import { DatabaseSync, type SQLInputValue, type StatementSync } from 'node:sqlite';

import type { Clock } from '../../../base/pure/clock.ts';
import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { sleep } from '../../../base/system/waiting.ts';
import { type FileState, INITIAL_STATE, STATE } from './layout.ts';

/** How long one attempt waits for the write lock. */
const LOCK_WAIT_MS = 1000;

/**
 * The shortest pause between the sidecar's writes. After holding the write lock, the sidecar pauses
 * for an equal time, so that the application can write too. If a pause would be shorter than this
 * minimum, the sidecar skips it and adds its time to the next pause.
 */
const PAUSE_MS_MIN = 20;
/**
 * The longest pause between the sidecar's writes. An application that waits for the write lock
 * retries at least every 100 ms (SQLite's busy handler), so this is long enough for it to succeed.
 */
const PAUSE_MS_MAX = 110;

/** Primary result codes of SQLite. */
const CODE = { error: 1, busy: 5, io: 10, full: 13, tooBig: 18, constraint: 19, mismatch: 20 };

/** The sidecar's connection to the application's file. Rows are arrays, integers are bigints. */
export class AppFile implements Disposable {
  readonly path: string;
  readonly clock: Clock;
  /** When the sidecar's last write transaction ended, by `clock.now`. */
  writtenAt = 0;
  /** Whether `work` of `write` is running. */
  isWriting = false;
  readonly #database: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  #pauseUntil = 0;

  /** Opens the SQLite file at `path`, and creates it if it does not exist. */
  constructor(path: string, clock: Clock = SYSTEM_CLOCK) {
    this.path = path;
    this.clock = clock;
    this.#database = new DatabaseSync(path, {
      // Foreign keys were already checked on the node where a row was written, and the changes made
      // by cascades are replicated like any others.
      enableForeignKeyConstraints: false,
      enableDoubleQuotedStringLiterals: true,
      defensive: false,
      readBigInts: true,
      returnArrays: true,
      timeout: LOCK_WAIT_MS,
    });
  }

  get isInTransaction(): boolean {
    return this.#database.isTransaction;
  }

  /** Returns a prepared statement for `sql`. It is cached until `reloadSchema` is called. */
  prepare(sql: string): StatementSync {
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      statement = this.#database.prepare(sql);
      this.#statements.set(sql, statement);
    }
    return statement;
  }

  exec(sql: string): void {
    this.#database.exec(sql);
  }

  /** Runs the first statement of `sql`; returns the number of changed rows. */
  run(sql: string, ...values: readonly SQLInputValue[]): number {
    return Number(this.prepare(sql).run(...values).changes);
  }

  all<Row>(sql: string, ...values: readonly SQLInputValue[]): Row[] {
    return this.prepare(sql).all(...values) as Row[];
  }

  /** Runs a query and returns the first value of its first row, or 0 if there are no rows. */
  number(sql: string, ...values: readonly SQLInputValue[]): number {
    return Number(this.all<[unknown]>(sql, ...values)[0]?.[0] ?? 0);
  }

  hasTable(name: string): boolean {
    return this.number('SELECT 1 FROM sqlite_schema WHERE name = ?', name) === 1;
  }

  get<Key extends keyof FileState>(key: Key): FileState[Key] {
    const [row] = this.all<[string]>(`SELECT value FROM ${STATE} WHERE key = ?`, key);
    return row === undefined ? INITIAL_STATE[key] : (JSON.parse(row[0]) as FileState[Key]);
  }

  set<Key extends keyof FileState>(key: Key, value: FileState[Key]): void {
    const sql = `INSERT INTO ${STATE} VALUES (?, ?)
      ON CONFLICT DO UPDATE SET value = excluded.value WHERE value != excluded.value`;
    this.run(sql, key, JSON.stringify(value));
  }

  /** Makes SQLite read the schema again. */
  reloadSchema(): void {
    this.#statements.clear();
    this.exec('PRAGMA writable_schema = RESET');
  }

  /**
   * Runs `work` in a write transaction.
   *
   * @throws {QuorliteError} `locked` if the application keeps the write lock, `disk-full` if there
   *   is no space, or `disk` for any other I/O error
   */
  async write<T>(work: () => T): Promise<T> {
    await this.#lock();
    const start = this.clock.now();
    this.isWriting = true;
    try {
      const result = work();
      this.exec('COMMIT');
      return result;
    } catch (error) {
      if (this.#database.isTransaction) this.exec('ROLLBACK');
      throw this.#explained(error);
    } finally {
      const end = this.clock.now();
      this.isWriting = false;
      this.writtenAt = end;
      const pauseMs = Math.max(0, this.#pauseUntil - start) + end - start;
      this.#pauseUntil = end + Math.min(pauseMs, PAUSE_MS_MAX);
    }
  }

  /** Runs `work`, which must not write, on one snapshot of the file. */
  read<T>(work: () => T): T {
    this.exec('BEGIN');
    try {
      return work();
    } finally {
      if (this.#database.isTransaction) this.exec('ROLLBACK');
    }
  }

  /** Makes the next commits durable before they return, or leaves that to later ones. */
  setDurable(isDurable: boolean): void {
    if (this.number('PRAGMA synchronous') > 0)
      this.exec(`PRAGMA synchronous = ${isDurable ? 'FULL' : 'NORMAL'}`);
  }

  /** Whether another connection has a read transaction open, as far as a checkpoint shows. */
  hasReaders(): boolean {
    // The first checkpoint copies the pages without a lock, so that the second one is short.
    this.exec('PRAGMA busy_timeout = 0');
    try {
      const [[, frames, copied] = []] = this.all<bigint[]>('PRAGMA wal_checkpoint(PASSIVE)');
      return frames !== copied || this.number('PRAGMA wal_checkpoint(RESTART)') === 1;
    } finally {
      this.exec(`PRAGMA busy_timeout = ${LOCK_WAIT_MS}`);
    }
  }

  /**
   * Runs `work` in a savepoint and returns null on success. If SQLite rejects a statement, rolls
   * back to the savepoint and returns the error message.
   */
  attempt(work: () => void): string | null {
    this.exec('SAVEPOINT attempt');
    try {
      work();
      this.exec('RELEASE attempt');
      return null;
    } catch (error) {
      if (!this.isRefusal(error)) throw error;
      this.exec('ROLLBACK TO attempt; RELEASE attempt');
      return messageOf(error);
    }
  }

  /**
   * Whether SQLite rejected only one statement, because of its SQL or values, so that the current
   * transaction can continue. This is false for I/O errors, and for a constraint declared with
   * ON CONFLICT ROLLBACK, which undoes the whole transaction.
   */
  isRefusal(error: unknown): boolean {
    const codes = [CODE.error, CODE.tooBig, CODE.constraint, CODE.mismatch];
    return this.#database.isTransaction && codes.includes(codeOf(error));
  }

  [Symbol.dispose](): void {
    if (this.#database.isOpen) this.#database.close();
  }

  /**
   * Takes the write lock, retrying every millisecond. SQLite's busy handler is not used, because it
   * sleeps so long that it would miss the short gaps between the application's transactions.
   */
  async #lock(): Promise<void> {
    const pauseMs = this.#pauseUntil - this.clock.now();
    if (pauseMs >= PAUSE_MS_MIN) await sleep(this.clock, pauseMs);
    const deadline = this.clock.now() + LOCK_WAIT_MS;
    for (;;) {
      try {
        this.exec('PRAGMA busy_timeout = 0; BEGIN IMMEDIATE');
        return;
      } catch (error) {
        if (codeOf(error) !== CODE.busy || this.clock.now() > deadline)
          throw this.#explained(error);
      } finally {
        this.exec(`PRAGMA busy_timeout = ${LOCK_WAIT_MS}`);
      }
      await sleep(this.clock, 1);
    }
  }

  #explained(cause: unknown): unknown {
    const start = `Cannot write to ${this.path}`;
    switch (codeOf(cause)) {
      case CODE.busy:
        return new QuorliteError('locked', `${start}: the application holds the write lock`);
      case CODE.full:
        return new QuorliteError('disk-full', `${start}: the disk is full. Free some space`);
      case CODE.io:
        return new QuorliteError('disk', `${start}: ${messageOf(cause)}`, { cause });
      default:
        return cause;
    }
  }
}

function codeOf(error: unknown): number {
  return error instanceof Error && 'errcode' in error ? Number(error.errcode) & 0xff : 0;
}
