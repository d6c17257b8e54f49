/**
 * What a request must return, according to `node:sqlite`. Each request gets a new connection,
 * unless it continues a transaction, so no cache of the reference can be outdated. The few rules in
 * which quorlite differs on purpose are those of docs/reference/sql.md and
 * docs/reference/transactions.md.
 */

import { DatabaseSync } from 'node:sqlite';

import { namesOfCode } from '../../src/sqlite/result/result-codes.ts';

/** The result of one SQL text. A field that SQLite leaves unspecified is absent. */
export type Answer =
  | { readonly error: string; readonly code: string | null }
  | {
      readonly columns?: readonly string[];
      readonly values: readonly unknown[];
      readonly rowsAffected?: number;
      readonly lastInsertRowid?: bigint;
    };

/** Stands for a result that depends on what earlier requests left on their connection. */
export const UNSPECIFIED = null;

const STORED_PRAGMAS = ['foreign_keys', 'recursive_triggers'];
const FOREIGN_KEY = 'SQLITE_CONSTRAINT_FOREIGNKEY';

const ABORTED: Answer = {
  error: 'an earlier error rolled back the transaction; send ROLLBACK to continue',
  code: 'SQLITE_ABORT',
};

const NOT_COMMITTED: Answer = {
  error: 'cannot commit - an earlier error rolled back the transaction',
  code: 'SQLITE_ABORT',
};

/**
 * The connections whose last statement has set `changes()`. Any other statement may alter the
 * value, by making FTS5 write its pending data.
 */
const counting = new WeakSet<DatabaseSync>();

/** A database file that is used as quorlite's clients use theirs. */
export class Reference implements Disposable {
  readonly #path: string;
  /** Sets the PRAGMAs that quorlite stores with the database. */
  #stored = '';
  /** The connection of the open transaction. */
  #writer: DatabaseSync | null = null;
  /** Whether SQLite rolled back the client's transaction, and the client has not yet done so. */
  #isAborted = false;
  /** The savepoints of the client's transaction, after an empty name if BEGIN has begun it. */
  #savepoints: string[] = [];
  /** Keeps the WAL file from being removed after every request. */
  readonly #keeper: DatabaseSync;

  constructor(path: string) {
    this.#path = path;
    this.#keeper = this.#connect();
    this.#keeper.exec('PRAGMA journal_mode = WAL; SELECT * FROM sqlite_schema');
  }

  /** Whether the client has a transaction open. */
  get isOpen(): boolean {
    return this.#writer !== null;
  }

  /** A connection that sees the committed data. */
  get committed(): DatabaseSync {
    return this.#keeper;
  }

  /** Runs a request whose texts are independent, and which may leave a transaction open. */
  write(texts: readonly string[]): (Answer | null)[] {
    const connection = this.#writer ?? this.#connect();
    const answers = texts.map((text) => this.#writeText(connection, text));
    this.#writer = connection;
    if (!connection.isTransaction && !this.#isAborted) this.end();
    return answers;
  }

  /** Runs a request as one transaction, which its first error ends. */
  writeAtomically(texts: readonly string[]): (Answer | null)[] {
    using connection = this.#connect();
    const answers: (Answer | null)[] = [];
    connection.exec('BEGIN');
    for (const text of texts) {
      answers.push(run(connection, text));
      if (isError(answers.at(-1))) return answers;
    }
    const committed = run(connection, 'COMMIT');
    return isError(committed) ? [...answers.slice(0, -1), committed] : answers;
  }

  /** Starts a read of the committed data, which stays the same until the read is disposed of. */
  snapshot(): Disposable & { read(texts: readonly string[]): (Answer | null)[] } {
    const connection = this.#connect();
    connection.exec('BEGIN; SELECT * FROM sqlite_schema');
    return {
      read: (texts) => texts.map((text) => run(connection, text)),
      [Symbol.dispose]: () => connection.close(),
    };
  }

  /** Closes the connection of the last request. An open transaction is rolled back. */
  end(): void {
    this.#writer?.close();
    this.#writer = null;
    this.#isAborted = false;
  }

  [Symbol.dispose](): void {
    this.end();
    this.#keeper.close();
  }

  #writeText(connection: DatabaseSync, text: string): Answer | null {
    if (this.#isAborted) {
      const isCommit =
        /^(?:COMMIT|END)$/.test(text) ||
        (text.startsWith('RELEASE') && this.#savepoints.lastIndexOf(text.slice(8)) === 0);
      this.#isAborted = text !== 'ROLLBACK' && !isCommit;
      if (isCommit) return NOT_COMMITTED;
      if (text.startsWith('ROLLBACK')) {
        this.#noteSavepoint(text);
        return { values: [] };
      }
      // A statement that cannot be prepared reports that error instead.
      const explained = text.startsWith('EXPLAIN') ? text : `EXPLAIN ${text}`;
      const first = split(explained)[0] ?? '';
      // A PRAGMA takes its value when it is prepared.
      const answer = /^EXPLAIN PRAGMA \w+ =/.test(first) ? null : run(connection, first);
      return isError(answer) ? answer : ABORTED;
    }
    const wasOpen = connection.isTransaction;
    const answer = run(connection, text);
    if (!wasOpen) {
      this.#store(connection, text);
      this.#savepoints = text.startsWith('BEGIN') ? [''] : [];
    }
    if (!isError(answer)) {
      this.#noteSavepoint(text);
      return answer;
    }
    const isCommit = /^(?:COMMIT|END|RELEASE)/.test(text);
    if (isCommit && answer.code === FOREIGN_KEY) connection.exec('ROLLBACK');
    else this.#isAborted = wasOpen && !connection.isTransaction;
    return answer;
  }

  #noteSavepoint(text: string): void {
    const [, verb, name = ''] = /^(SAVEPOINT|RELEASE|ROLLBACK TO) (\w+)$/.exec(text) ?? [];
    const at = this.#savepoints.lastIndexOf(name);
    if (verb === 'SAVEPOINT') this.#savepoints.push(name);
    else if (verb !== undefined && at >= 0)
      this.#savepoints.length = verb === 'RELEASE' ? at : at + 1;
  }

  #store(connection: DatabaseSync, text: string): void {
    if (!STORED_PRAGMAS.some((name) => text.includes(`${name} =`))) return;
    this.#stored = STORED_PRAGMAS.map((name) => {
      const [value] = Object.values(connection.prepare(`PRAGMA ${name}`).get() ?? {});
      return `PRAGMA ${name} = ${String(value)};`;
    }).join('');
  }

  #connect(): DatabaseSync {
    const connection = new DatabaseSync(this.#path, {
      enableForeignKeyConstraints: false,
      enableDoubleQuotedStringLiterals: true,
      readBigInts: true,
      returnArrays: true,
    });
    connection.exec(`PRAGMA synchronous = OFF; ${this.#stored}`);
    return connection;
  }
}

/** Whether an answer reports a failed statement. */
export function isError(
  answer: Answer | null | undefined,
): answer is Extract<Answer, { error: string }> {
  return answer !== null && answer !== undefined && 'error' in answer;
}

/** Runs the statements of one text up to the first error, and returns the last result. */
function run(connection: DatabaseSync, text: string): Answer | null {
  try {
    return (
      split(text)
        .map((sql) => runStatement(connection, sql))
        .at(-1) ?? UNSPECIFIED
    );
  } catch (cause) {
    const { message, errcode } = cause as Error & { errcode?: number };
    if (errcode === undefined) throw cause;
    return { error: message, code: namesOfCode(errcode).extended };
  }
}

function split(text: string): string[] {
  return text.split(/; (?!END)/);
}

function runStatement(connection: DatabaseSync, sql: string): Answer | null {
  const wasCounting = counting.delete(connection);
  // SQLite applies this PRAGMA inside a transaction too.
  if (connection.isTransaction && sql.startsWith('PRAGMA recursive_triggers ='))
    return { values: [] };
  const statement = connection.prepare(sql);
  const columns = statement.columns().map(({ name }) => name);
  const isChange = /^(?:INSERT|UPDATE|DELETE)/.test(sql);
  if (isChange && columns.length === 0) {
    const { changes, lastInsertRowid } = statement.run();
    counting.add(connection);
    const counted = { values: [], rowsAffected: Number(changes) };
    return lastInsertRowid === 0n
      ? counted
      : { ...counted, lastInsertRowid: BigInt(lastInsertRowid) };
  }
  const rows = statement.all() as unknown as unknown[][];
  // The other columns of a plan hold addresses in the bytecode, which differ between versions.
  if (sql.startsWith('EXPLAIN')) return { values: rows.map((row) => row.at(-1)) };
  const isCounted = wasCounting && rows[0]?.[1] !== 0n;
  if (sql.startsWith('SELECT changes()') && !isCounted) return UNSPECIFIED;
  return rows.length === 0 ? { values: [] } : { columns, values: rows.flat() };
}
