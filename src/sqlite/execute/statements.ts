import { must } from '../../base/pure/assert.ts';
import { HASHED_LENGTH_MAX } from '../../base/pure/bytes.ts';
import { callsSoundex } from '../functions/soundex.ts';
import { parseColumnChange } from '../text/alter-column.ts';
import { parseDropTable } from '../text/virtual-table.ts';
import { MARKER } from '../vector/index-definition.ts';
import type { Connection, Prepared } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import type { Statement } from '../wasm/statement.ts';
import { alterColumn, standInOf } from './alter-column.ts';
import { onlyMovesValues, safeValueBytes } from './cost.ts';
import { atomically, dropUnusable } from './edit-schema.ts';
import { type Guard, NOTHING_OBSERVED, type Observed, OTHER_SCHEMA_CHANGE } from './guard.ts';
import { checkNewIndex } from './indexed-nulls.ts';
import { type MisquotedCopy, QuotedStrings } from './quoted-strings.ts';
import type { SqlRules } from './rules.ts';
import { SchemaCheck } from './schema-check.ts';
import { schemaOf } from './schema.ts';
import { checkShortNames } from './short-names.ts';
import { expectCodes, RENEW_CODES, renewCodes } from './stored-codes.ts';
import { completeVectorIndex } from './vector-index.ts';
import type { Watch } from './watch.ts';

/**
 * Memory limit for the cached statements of one connection, including their SQL. A statement takes
 * 1 to 5 KB, so a few thousand fit.
 */
const BYTES_MAX = 8_388_608;

/**
 * Maximum length of SQL that is prepared on the main thread. Preparing longer SQL would block that
 * thread for milliseconds.
 */
export const SHORT_TEXT_LENGTH = 20_000;

/** The built-in functions whose results cannot be repeated. */
const RANDOM: ReadonlySet<string> = new Set(['random', 'randomblob', 'uuid4', 'uuid7']);

const NO_OPERATION = 'DROP TABLE IF EXISTS main.sqlite_nothing';

/** One prepared statement from a client's SQL text. */
export interface Compiled extends Readonly<Observed> {
  readonly statement: Statement;
  /** Offset in the SQL text where the next statement starts. */
  readonly end: number;
  /** Whether the statement is read-only, and so can run on any connection. */
  readonly isRead: boolean;
  /**
   * The size of the largest text or blob that the statement may process on the main thread. If 0,
   * the statement must always run on a worker thread.
   */
  readonly valueBytesMax: number;
  /** Whether `Budget.movedBytesMax` applies to it. */
  readonly onlyMovesValues: boolean;
  /** Whether it does the same on every connection that has the same data and clock. */
  readonly isRepeatable: boolean;
  /** Memory that the statement takes in the cache; 0 if it is not cached. */
  readonly bytes: number;
  /** For a statement that SQLite cannot run: its text, and what to do in place of `statement`. */
  readonly instead?: { readonly sql: string; readonly run: () => void };
  readonly misquoted?: MisquotedCopy;
}

/**
 * Prepares client statements, and caches those whose SQL text has only one statement. The cache
 * consists of a recent and an older generation. When the recent generation reaches half the memory
 * limit, it replaces the older one, whose statements are freed.
 */
export class Statements {
  readonly #connection: Connection;
  readonly #guard: Guard;
  readonly #watch: Watch;
  readonly #schema: SchemaCheck;
  readonly #quotes: QuotedStrings;
  #rules: SqlRules | null = null;
  #recent = new Map<string, Compiled>();
  #older = new Map<string, Compiled>();
  #recentBytes = 0;
  /** The latest hit in `#recent`. */
  #last: { readonly sql: string; readonly compiled: Compiled } | null = null;

  constructor(connection: Connection, guard: Guard, watch: Watch) {
    this.#connection = connection;
    this.#guard = guard;
    this.#watch = watch;
    this.#schema = new SchemaCheck(connection);
    this.#quotes = new QuotedStrings(connection, guard);
  }

  /** Begins a request under the database's `rules`, or with null a load. */
  enter(rules: SqlRules | null): void {
    this.#rules = rules;
    if (this.#quotes.enter(rules)) this.clear();
  }

  /** Call when any connection may have changed the schema. The next `get` then checks it. */
  recheckSchema(): void {
    this.#schema.isDue = true;
  }

  /**
   * Returns the prepared statement that starts at offset `from` of `sql`, or null if only white
   * space and comments are left. Call `release` after use.
   *
   * @throws {SqliteError} if the statement is invalid, or the client may not run it
   */
  get(sql: string, from: number): Compiled | null {
    if (this.#schema.isDue) this.#checkSchema();
    if (this.#guard.rights !== null) return this.#compileRestricted(sql, from);
    if (from > 0) return this.#compile(sql, from);
    // A comparison is cheaper than the hash of a text that has just been decoded.
    if (sql === this.#last?.sql) return this.#last.compiled;
    const recent = this.#recent.get(sql);
    if (recent !== undefined) {
      this.#last = { sql, compiled: recent };
      return recent;
    }
    this.#last = null;
    const older = this.#older.get(sql);
    if (older !== undefined) this.#older.delete(sql);
    const compiled = older ?? this.#compile(sql, 0);
    if (compiled !== null && compiled.bytes > 0) this.#keep(sql, compiled);
    return compiled;
  }

  /** Returns a write that does `instead`, for any client. Call `release` after use. */
  substitute(instead: NonNullable<Compiled['instead']>): Compiled {
    const { rights } = this.#guard;
    this.#guard.rights = null;
    try {
      const standIn = must(this.#compileNative(NO_OPERATION, 0), () => 'The statement is empty');
      return { ...standIn, instead, isRead: false, valueBytesMax: 0, bytes: 0 };
    } finally {
      this.#guard.rights = rights;
    }
  }

  /** Resets a cached statement, or finalizes an uncached one. */
  release({ bytes, statement }: Compiled): void {
    if (bytes > 0) statement.reset();
    else statement.finalize();
  }

  /** Empties the cache. */
  clear(): void {
    for (const kept of [this.#recent, this.#older]) {
      for (const { statement } of kept.values()) statement.finalize();
      kept.clear();
    }
    this.#last = null;
    this.#recentBytes = 0;
  }

  /** Whether all statements of `sql` can be prepared and change nothing. */
  onlyReads(sql: string): boolean {
    this.#guard.enter();
    try {
      let from = 0;
      do {
        const compiled = this.get(sql, from);
        if (compiled === null) return true;
        this.release(compiled);
        if (!compiled.isRead) return false;
        from = compiled.end;
      } while (from < sql.length);
      return true;
    } catch (cause) {
      if (cause instanceof SqliteError) return false;
      throw cause;
    } finally {
      this.#guard.leave();
    }
  }

  /**
   * Prepares a statement for a client with per-table rights. The cache is not used, because rights
   * are checked only while a statement is being prepared.
   */
  #compileRestricted(sql: string, from: number): Compiled | null {
    if (from === 0) this.#guard.checkText(sql);
    return this.#compile(sql, from);
  }

  /** An interrupted reload would start again for every request, so it is exempt from the limits. */
  #checkSchema(): void {
    if (this.#watch.exempt(() => this.#guard.asOwner(() => this.#schema.run()))) this.clear();
  }

  #compile(sql: string, from: number): Compiled | null {
    const compiled = this.#compileAny(sql, from);
    if (compiled === null || compiled.schemaChange === null) return compiled;
    const text = sql.slice(from, compiled.end);
    if (!callsSoundex(text)) return compiled;
    const { statement, instead = { sql: statement.sql, run: () => void statement.step() } } =
      compiled;
    const run = (): void =>
      atomically(this.#connection, this.#watch, () => {
        expectCodes(this.#connection);
        instead.run();
      });
    return { ...compiled, instead: { ...instead, run }, valueBytesMax: 0, bytes: 0 };
  }

  #compileAny(sql: string, from: number): Compiled | null {
    try {
      return this.#compileNative(sql, from);
    } catch (cause) {
      const compiled = cause instanceof SqliteError ? this.#compileOwn(sql, from, cause) : null;
      if (compiled === null) throw cause;
      return { ...compiled, valueBytesMax: 0, bytes: 0 };
    }
  }

  /** Compiles libSQL's ALTER COLUMN, `RENEW_CODES`, and DROP TABLE if a module is missing. */
  #compileOwn(sql: string, from: number, cause: SqliteError): Compiled | null {
    const { message } = cause;
    const [connection, watch] = [this.#connection, this.#watch];
    if (sql === RENEW_CODES && this.#guard.rights === null) {
      const run = (): void => atomically(connection, watch, () => renewCodes(connection));
      const standIn = this.#compileNative(NO_OPERATION, 0);
      return standIn && { ...standIn, instead: { sql, run }, end: sql.length, isRead: false };
    }
    const change = /^near "to": syntax/i.test(message) ? parseColumnChange(sql, from) : null;
    if (change !== null) {
      const instead = { sql: change.sql, run: () => alterColumn(connection, watch, change) };
      const standIn = this.#compileNative(standInOf(change), 0);
      return standIn && { ...standIn, instead, end: change.end };
    }
    const drop = message.startsWith('no such module') ? parseDropTable(sql, from) : null;
    if (drop === null) return null;
    const instead = {
      sql: drop.sql,
      run: () => dropUnusable(connection, watch, { ...drop, cause }),
    };
    const standIn = this.#compileNative(NO_OPERATION, 0);
    const schemaChange = OTHER_SCHEMA_CHANGE;
    return standIn && { ...standIn, instead, end: drop.end, isRead: false, schemaChange };
  }

  #compileNative(sql: string, from: number): Compiled | null {
    const nul = from === 0 ? sql.indexOf('\0') : -1;
    // SQLite would silently ignore everything after the NUL.
    if (nul >= 0) {
      const remedy = 'Pass the value as a parameter, or write the character as char(0)';
      const message = `Cannot execute a statement with a NUL character at offset ${nul}. ${remedy}`;
      throw new SqliteError(RESULT.error, message);
    }
    this.#quotes.willPrepare();
    const { result, observed } = this.#prepare(sql, from);
    const { end, statement } = result;
    if (statement === null) return null;
    // EXPLAIN does not execute the statement, so ignore the effects that the authorizer saw.
    const done = statement.isExplain ? NOTHING_OBSERVED : observed;
    const { control, pragma } = done;
    if (pragma?.kind === 'answer') {
      statement.finalize();
      if (pragma.ignores !== undefined) this.#rules?.notice({ kind: pragma.ignores });
      const answer = this.#compile(pragma.sql, 0);
      return answer === null ? null : { ...answer, end, bytes: 0 };
    }
    const { program } = statement;
    if (done.schemaChange !== null && program.functions.includes(MARKER)) {
      const completed = this.#completed(statement, sql.slice(from, end));
      if (completed !== null) return { ...completed, end, bytes: 0 };
    }
    if (done.schemaChange !== null) this.#checkIndex(statement, sql.slice(from, end));
    const isAlone = from === 0 && sql.slice(end).trim() === '';
    // PRAGMAs are never cached, because SQLite executes parts of them while preparing. A
    // DROP TABLE is prepared with or without foreign keys, as its session requires.
    const isPlain = pragma === null && !done.dropsTable;
    const isKept =
      isAlone && isPlain && sql.length <= HASHED_LENGTH_MAX && this.#guard.rights === null;
    const isChange = control !== null || pragma?.kind === 'setting' || pragma?.kind === 'upkeep';
    const compiled = {
      ...done,
      statement,
      end: isAlone ? sql.length : end,
      isRead: statement.isExplain || (statement.isReadOnly && !isChange),
      valueBytesMax: safeValueBytes(program),
      onlyMovesValues: pragma === null && done.schemaChange === null && onlyMovesValues(program),
      isRepeatable: pragma === null && !program.functions.some((name) => RANDOM.has(name)),
      bytes: isKept ? statement.heapBytes + 2 * sql.length : 0,
    };
    return this.#quotes.isSuspect(done) ? this.#checked(compiled, sql.slice(from, end)) : compiled;
  }

  /** Applies the rules for strings in double quotes. */
  #checked(compiled: Compiled, sql: string): Compiled {
    const { statement } = compiled;
    try {
      const misquoted = this.#quotes.check(statement, sql, compiled);
      if (misquoted === null) return compiled;
      return { ...compiled, misquoted, valueBytesMax: 0, bytes: 0 };
    } catch (cause) {
      statement.finalize();
      throw cause;
    }
  }

  /** Replaces `statement` if it creates a vector index that needs more options. Else null. */
  #completed(statement: Statement, sql: string): Compiled | null {
    let completed: string | null = sql;
    try {
      completed = this.#guard.asOwner(() => completeVectorIndex(this.#connection, sql));
    } finally {
      if (completed !== null) statement.finalize();
    }
    return completed === null ? null : this.#compileNative(completed, 0);
  }

  #checkIndex(statement: Statement, sql: string): void {
    try {
      this.#guard.asOwner(() => checkNewIndex(this.#connection, sql));
      this.#guard.asOwner(() => checkShortNames(this.#connection, sql));
    } catch (cause) {
      statement.finalize();
      throw cause;
    }
  }

  /** Prepares a statement, and checks that the client may access the tables that it uses. */
  #prepare(sql: string, from: number): { result: Prepared; observed: Observed } {
    const prepared = this.#prepareAndCheck(sql, from);
    if (!this.#guard.usesForbiddenTables) return prepared;
    prepared.result.statement?.finalize();
    this.#connection.takesDoubleQuotedTexts = false;
    try {
      this.#guard.checkViews((view) => this.#connection.prepare(view).statement?.finalize());
    } finally {
      this.#connection.takesDoubleQuotedTexts = true;
    }
    this.#connection.keepsViewsApart = true;
    try {
      return this.#prepareAndCheck(sql, from);
    } finally {
      this.#connection.keepsViewsApart = false;
    }
  }

  #prepareAndCheck(sql: string, from: number): { result: Prepared; observed: Observed } {
    const prepared = this.#guard.observe(() => this.#connection.prepare(sql, from));
    const { end, statement } = prepared.result;
    if (statement === null) return prepared;
    try {
      const own = sql.slice(from, end);
      this.#guard.check(own, statement.isExplain, () => schemaOf(this.#connection));
      return prepared;
    } catch (cause) {
      statement.finalize();
      throw cause;
    }
  }

  #keep(sql: string, compiled: Compiled): void {
    this.#recent.set(sql, compiled);
    this.#recentBytes += compiled.bytes;
    if (this.#recentBytes <= BYTES_MAX / 2) return;
    for (const { statement } of this.#older.values()) statement.finalize();
    this.#older = this.#recent;
    this.#recent = new Map();
    this.#recentBytes = 0;
  }
}
