import { QuorliteError } from '../../../base/pure/errors.ts';
import { foldName } from '../../../base/pure/text.ts';
import { LOCKED } from '../../../database/pages/locked.ts';
import { literal } from '../../../sqlite/text/names.ts';
import type { Connection } from '../../../sqlite/wasm/connection.ts';
import { RESULT, SqliteError } from '../../../sqlite/wasm/errors.ts';
import type { VirtualFile } from '../../../sqlite/wasm/files.ts';
import { failureOf } from './failure.ts';
import type { Opener, Purpose } from './files.ts';
import { type Answer, pragmaOf, Pragmas, statementOf } from './pragmas.ts';
import type { ReplicatedFile } from './replicated-file.ts';

/** A new snapshot is current at once, unless the database is replaced at that moment. */
const RETRIES_MAX = 10;

/** The replicated files of one connection, and what they have told it during a statement. */
export class OpenFiles implements Opener {
  /** The main database, unless it is local. */
  main: ReplicatedFile | null = null;
  purpose: Purpose = 'database';
  refusal: QuorliteError | 'stale' | null = null;
  /** The answer to the latest PRAGMA that a file has kept from SQLite. */
  answer: Answer | null = null;
  readonly kept: Set<string> = new Set();
  readonly #files: ReplicatedFile[] = [];
  readonly #pragmas: Pragmas;
  readonly #takeRows: () => readonly Uint8Array[] | null;
  #answers = true;
  #retries = 0;

  /** `takeRows` returns the changed rows of the main database, or null if they are not recorded. */
  constructor(timeoutMs: number, takeRows: () => readonly Uint8Array[] | null) {
    this.#pragmas = new Pragmas(timeoutMs);
    this.#takeRows = takeRows;
  }

  get timeoutMs(): number {
    return this.#pragmas.timeoutMs;
  }

  get count(): number {
    return this.#files.length;
  }

  /** Call when the connection has been opened. */
  takeMain(): ReplicatedFile | null {
    this.main = this.#files[0] ?? null;
    return this.main;
  }

  /**
   * Returns the statement to run in place of `sql`, which has just been prepared, or null. SQLite
   * offers a PRAGMA to one file only, which may be local, but some of them act on all files.
   */
  substitute(sql: string, connection: Connection): string | null {
    if (this.answer !== null) return statementOf(this.answer);
    const pragma = pragmaOf(sql);
    if (pragma === null) return null;
    const { hasSchema, name, value } = pragma;
    if (name === 'busy_timeout') {
      this.handleBusy(connection);
      return statementOf(this.#pragmas.setTimeout(value));
    }
    if (hasSchema) return null;
    if (name === 'locking_mode') {
      connection.execAsOwner('PRAGMA locking_mode = NORMAL');
      return statementOf(this.#pragmas.setLockingMode(value));
    }
    if (name !== 'journal_mode' || value === null) return null;
    for (const { pages } of this.#files) this.#pragmas.answer(pages, name, value);
    return `PRAGMA main.journal_mode = ${literal(value)}`;
  }

  /** Sets SQLite's busy handler, if the connection has a replicated file. */
  handleBusy(connection: Connection): void {
    if (this.count > 0) connection.setBusyHandler(() => this.#triesAgain());
  }

  /** Lets SQLite run all PRAGMAs during `run`. */
  withoutAnswers(run: () => void): void {
    this.#answers = false;
    try {
      run();
    } finally {
      this.#answers = true;
    }
  }

  /** SQLite's busy handler. A file has waited for its lock, so only a new snapshot helps. */
  #triesAgain(): boolean {
    if (this.refusal !== 'stale' || this.#retries++ >= RETRIES_MAX) return false;
    this.refusal = null;
    return true;
  }

  /** Call before a statement that may write. */
  beginStatement(): void {
    for (const file of this.#files) file.hasRead = file.isLocked;
  }

  /** Releases the write locks that the statement has taken and SQLite does not use. */
  endStatement(): void {
    this.#retries = 0;
    if (this.kept.size > 0) this.kept.clear();
    this.refusal = null;
    for (const file of this.#files) file.unreserve();
  }

  /** Returns `error` as an `SqliteError` with the reason that a file has given, if any. */
  failureOf(error: unknown): unknown {
    if (error instanceof QuorliteError) return failureOf(error, null);
    if (!(error instanceof SqliteError)) return error;
    const { refusal } = this;
    this.refusal = null;
    if (this.kept.size > 0) {
      const { message } = refusal instanceof QuorliteError ? refusal : error;
      const names = [...this.kept].join(' and ');
      const text = `the transaction was committed in ${names}, and then failed`;
      return failureOf(new QuorliteError('unknown-outcome', `${text}: ${message}`), error);
    }
    if (refusal === 'stale') return new SqliteError(RESULT.busySnapshot, LOCKED);
    if (refusal !== null) return failureOf(refusal, error);
    const isRead = error.primary === RESULT.ioerr && error.message === 'disk I/O error';
    return isRead && error.cause instanceof QuorliteError ? failureOf(error.cause, error) : error;
  }

  takeRows(file: ReplicatedFile): readonly Uint8Array[] | null {
    return file === this.main ? this.#takeRows() : null;
  }

  pragma(
    file: ReplicatedFile,
    name: string,
    value: string | null,
  ): ReturnType<VirtualFile['pragma']> {
    if (!this.#answers) return null;
    const answer = this.#pragmas.answer(file.pages, foldName(name), value && foldName(value));
    this.answer ??= answer;
    return answer && { answer: String(answer.value) };
  }

  onOpen(file: ReplicatedFile): void {
    this.#files.push(file);
  }

  onClose(file: ReplicatedFile): void {
    this.#files.splice(this.#files.indexOf(file), 1);
  }
}
