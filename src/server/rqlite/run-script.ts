import type { Database } from '../../database/requests/database.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import { replyFailure } from '../../sqlite/result/failure.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../sqlite/result/format.ts';
import { readTyped } from '../../sqlite/result/typed-reader.ts';
import { namesIn } from '../../sqlite/text/names.ts';
import { StatementSplitter } from '../../sqlite/text/splitter.ts';
import type { WriteResult } from './results.ts';

/**
 * The result format for scripts. It reports 0 changed rows for a statement that changes nothing.
 * rqlite's format would report the row count of the previous statement instead.
 */
const FORMAT = formatToNumber({ ...PLAIN_FORMAT, protocol: 'typed' });

/** Maximum number of statements in a batch. A script is read and executed batch by batch. */
const STATEMENTS_MAX = 2000;
/** A batch is executed once its SQL text reaches this length. */
const CHARACTERS_MAX = 1_048_576;

/** Statements to skip: `runScript` controls the transaction and foreign key checks itself. */
const LEFT_OUT = /^(?:BEGIN|COMMIT|END|PRAGMA\s+foreign_keys)\b/i;

/**
 * The error for a script that contains ROLLBACK. A ROLLBACK would end the script's transaction, and
 * each later statement would then be committed separately.
 */
const ROLLBACK_REJECTED: WriteResult = {
  error: 'Cannot load the script: it contains ROLLBACK. The database was not changed',
};

/** Foreign key checks are deferred, because a dump may insert child rows before their parents. */
const BEGIN = ['BEGIN IMMEDIATE', 'PRAGMA defer_foreign_keys = ON'];

/**
 * Executes a script of any length, such as a dump, in one transaction. The first error rolls
 * everything back. Returns that error, or the result of the last statement that changed rows.
 */
export async function runScript(
  database: Database,
  pieces: AsyncIterable<Uint8Array>,
  timeoutMs: number,
): Promise<WriteResult> {
  const run = new Run(database, timeoutMs);
  try {
    for (const sql of BEGIN) run.add(sql);
    const splitter = new StatementSplitter();
    const decoder = new TextDecoder();
    for await (const piece of pieces) {
      for (const { text } of splitter.push(decoder.decode(piece, { stream: true }))) {
        if (LEFT_OUT.test(text)) continue;
        if (isFullRollback(text)) return ROLLBACK_REJECTED;
        run.add(text);
        if (!run.isFull) continue;
        const result = await run.flush();
        if (result.error !== undefined) return result;
      }
    }
    const last = splitter.finish();
    if (last !== null && isFullRollback(last.text)) return ROLLBACK_REJECTED;
    if (last !== null && !LEFT_OUT.test(last.text)) run.add(last.text);
    run.add('COMMIT');
    return await run.flush();
  } finally {
    run.abandon();
  }
}

/** Whether `sql` rolls back the whole transaction, as opposed to `ROLLBACK TO` a savepoint. */
function isFullRollback(sql: string): boolean {
  if (!/^ROLLBACK\b/i.test(sql)) return false;
  for (const { text, quote } of namesIn(sql))
    if (quote === '' && text.toUpperCase() === 'TO') return false;
  return true;
}

class Run {
  readonly #database: Database;
  readonly #timeoutMs: number;
  #statements: Statement[] = [];
  #characters = 0;
  #transaction: string | null = null;
  #lastChange: WriteResult = {};

  constructor(database: Database, timeoutMs: number) {
    this.#database = database;
    this.#timeoutMs = timeoutMs;
  }

  get isFull(): boolean {
    return this.#statements.length >= STATEMENTS_MAX || this.#characters >= CHARACTERS_MAX;
  }

  add(sql: string): void {
    // Each statement runs only if the previous one succeeded.
    const step = this.#statements.length - 1;
    const condition = step < 0 ? {} : { condition: { kind: 'ok', step } as const };
    this.#statements.push({ sql, positional: [], named: [], ...condition });
    this.#characters += sql.length;
  }

  /**
   * Executes the buffered statements and returns the first error. If there is no error, returns the
   * result of the last statement that changed rows.
   */
  async flush(): Promise<WriteResult> {
    const transaction = this.#transaction;
    const reply = await this.#database.execute({
      work: { statements: this.#statements, transaction: false, rows: false, format: FORMAT },
      timeoutMs: this.#timeoutMs,
      forward: true,
      mayStayOpen: true,
      ...(transaction === null ? {} : { transaction }),
    });
    this.#transaction = reply.transaction;
    this.#statements = [];
    this.#characters = 0;
    const failure = replyFailure(reply.body);
    if (failure !== null) return { error: failure };
    for (const result of readTyped(reply.body, false)) {
      if (result.kind === 'error') return { error: result.message };
      const { rowsAffected, lastInsertRowid } = result;
      if (rowsAffected === 0) continue;
      this.#lastChange = { last_insert_id: Number(lastInsertRowid), rows_affected: rowsAffected };
    }
    return this.#lastChange;
  }

  /** Rolls back the transaction if it is still open. */
  abandon(): void {
    if (this.#transaction !== null) this.#database.abandon(this.#transaction);
  }
}
