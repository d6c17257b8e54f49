import { QuorliteError } from '../../../base/pure/errors.ts';
import { readPlaceholder } from '../../../cluster/application/placeholder.ts';
import { expectCodes } from '../../../sqlite/execute/stored-codes.ts';
import type { Connection, Prepared } from '../../../sqlite/wasm/connection.ts';
import { RESULT, SqliteError } from '../../../sqlite/wasm/errors.ts';
import { loadModule } from '../../../sqlite/wasm/module.ts';
import { Sqlite } from '../../../sqlite/wasm/sqlite.ts';
import type { Statement } from '../../../sqlite/wasm/statement.ts';
import { DriverFiles } from './files.ts';
import { OpenFiles } from './open-files.ts';
import { CACHE_SIZE } from './pragmas.ts';
import { Recording } from './recording.ts';
import { kindOf, type StatementKind } from './statement-kind.ts';

/** How an application opens a database. */
export interface StoreOptions {
  readonly readOnly: boolean;
  readonly mustExist: boolean;
  /** Whether a name that begins with `file:` is a URI. */
  readonly takesUri: boolean;
  /** How long a statement waits for a lock. */
  readonly timeoutMs: number;
}

const SESSIONS =
  'sessions and changesets cannot be used on a database that records its changed rows. ' +
  'Turn that off with: quorlite database set NAME --changes off';

const files = new DriverFiles();
let sqlite: Sqlite | undefined;

/**
 * An application's connection, wherever its pages are. Whatever may read or write pages must go
 * through these methods, which throw `SqliteError`.
 */
export class Store {
  readonly connection: Connection;
  readonly #open: OpenFiles;
  readonly #kinds = new WeakMap<Statement, StatementKind>();
  #recording: Recording | null = null;
  #hasSessions = false;

  /** Opens the database that `path` stands for. `:memory:` and '' are local. */
  constructor(path: string, options: StoreOptions, isCopy = false) {
    const clock = Date.now;
    const module = loadModule();
    sqlite ??= new Sqlite({ module, heapBytesMax: 2 ** 31, clock, timeZone: 'system', files });
    const open = sqlite.open.bind(sqlite);
    this.#open = new OpenFiles(options.timeoutMs, () => this.#recording?.take() ?? null);
    this.connection = this.#opening(isCopy, () => open(path, options));
    try {
      this.run(() => this.#setUp(options));
    } catch (error) {
      this.connection.close();
      throw error;
    }
  }

  /** Opens the target of a backup: an ordinary file, unless `path` stands for a database. */
  static target(path: string): Store {
    const options = { readOnly: false, mustExist: false, takesUri: true, timeoutMs: 0 };
    return new Store(path, options, readPlaceholder(path) === null);
  }

  prepare(sql: string, from: number): Prepared {
    this.#open.answer = null;
    const { statement, end } = this.run(() => this.connection.prepare(sql, from));
    const instead = this.#open.takeAnswer();
    if (instead === null) return { statement, end };
    statement?.finalize();
    return { statement: this.connection.prepare(instead).statement, end };
  }

  /** Advances to the next row. Returns false at the end. After an error, the statement is reset. */
  step(statement: Statement): boolean {
    try {
      const onlyReads = statement.isReadOnly && statement.columnCount > 0;
      return onlyReads ? statement.step() : this.#stepOther(statement);
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /** Ends an execution. That commits if the statement has written and has more rows. */
  reset(statement: Statement): void {
    try {
      if (statement.isReadOnly) statement.reset();
      else statement.finish();
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /** Makes a call into SQLite that is no statement, such as a step of a backup. */
  run<T>(call: () => T): T {
    try {
      return call();
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /** Call before a session is created or a changeset applied. They need SQLite's hook for rows. */
  beforeSession(): void {
    if (this.#open.main?.recordsRows === true) throw new SqliteError(RESULT.error, SESSIONS);
    this.#recording?.stop();
    this.#recording = null;
    this.#hasSessions = true;
  }

  close(): void {
    this.connection.close();
  }

  #setUp({ timeoutMs }: StoreOptions): void {
    const { connection } = this;
    const main = this.#open.takeMain();
    if (main === null) {
      connection.exec(`PRAGMA page_size = 4096; PRAGMA busy_timeout = ${timeoutMs}`);
      return;
    }
    connection.setBusyHandler(() => this.#open.triesAgain());
    main.refresh();
    this.#open.withoutAnswers(() => connection.exec(`PRAGMA cache_size = ${CACHE_SIZE}`));
  }

  /** Steps a statement that may write, open a file, or begin or end a transaction. */
  #stepOther(statement: Statement): boolean {
    const kind = this.#kinds.get(statement) ?? this.#classify(statement);
    try {
      if (!statement.isRunning) this.#begin(kind);
      const hasRow = kind.opens === null ? statement.step() : this.#stepOpening(statement, kind);
      if (!hasRow) this.#recording?.done(statement, kind);
      return hasRow;
    } catch (error) {
      const failure = this.#failure(error);
      this.#recording?.failed(statement, kind);
      throw failure;
    } finally {
      this.#open.endStatement();
    }
  }

  #classify(statement: Statement): StatementKind {
    const kind = kindOf(statement);
    this.#kinds.set(statement, kind);
    return kind;
  }

  #begin(kind: StatementKind): void {
    const { connection } = this;
    const { main } = this.#open;
    if (main === null) return;
    if (!main.isLocked && !connection.inTransaction) {
      if (main.pages.isOutdated) main.refresh();
      if (main.recordsRows && !this.#hasSessions)
        this.#recording ??= new Recording(connection, main);
      else {
        this.#recording?.stop();
        this.#recording = null;
      }
    }
    if (kind.callsSoundex) expectCodes(connection);
    this.#recording?.begin(kind);
  }

  #stepOpening(statement: Statement, { opens }: StatementKind): boolean {
    const hasRow = this.#opening(opens === 'copy', () => statement.step());
    if (this.#open.count > 0) this.connection.setBusyHandler(() => this.#open.triesAgain());
    return hasRow;
  }

  #opening<T>(isCopying: boolean, open: () => T): T {
    const before = files.opener;
    this.#open.isCopying = isCopying;
    files.opener = this.#open;
    try {
      return open();
    } catch (error) {
      throw this.#open.failureOf(error);
    } finally {
      files.opener = before;
    }
  }

  #failure(error: unknown): unknown {
    const failure = this.#open.failureOf(error);
    this.#open.endStatement();
    // A virtual table such as FTS5 can be left inconsistent by a page that it could not read.
    const isRead = error instanceof SqliteError && error.cause instanceof QuorliteError;
    if (isRead && error !== failure && !this.connection.isLost)
      this.connection.exec('PRAGMA writable_schema = RESET');
    return failure;
  }
}
