/**
 * SQLite takes "x" for a string if no column has that name. Programs for rqlite and stored views
 * and triggers rely on that, so the connection always allows it. If SQLite reports such a string,
 * the statement is prepared again with backticks, which shows whether the client has written it.
 */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import {
  asNames,
  copiedColumns,
  isDoubleQuoted,
  sourcesOf,
  startOfViewQuery,
  withoutValues,
} from '../text/double-quotes.ts';
import { literal, type Token, tokensIn, unquote } from '../text/names.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import {
  missingColumnOf,
  type QuotedStringCount,
  quotedStringCountOf,
} from '../wasm/name-resolution.ts';
import type { Statement } from '../wasm/statement.ts';
import type { Guard, Observed } from './guard.ts';
import { COPY_REFUSAL, type SqlRules } from './rules.ts';
import { textFrom } from './schema.ts';

/** A longer statement is not prepared twice only for a warning, which could exhaust the memory. */
const WARNED_LENGTH_MAX = 100_000;

/** Matches every write that can copy from a table. */
const SELECTS = /\bselect\b/i;

/** A copy that fills a column with its own name, because the old table lacks that column. */
export interface MisquotedCopy {
  readonly column: string;
  readonly sources: readonly string[];
  /** Its text, without values. */
  readonly statement: string;
  /** Whether it may run if it copies no row, so that an old migration runs on a new database. */
  readonly mayBeEmpty: boolean;
}

/** Returns the error that refuses a copy. */
export function refusalOfCopy({ column }: MisquotedCopy): SqliteError {
  return noColumn(column, COPY_REFUSAL);
}

/** Checks the statements of one connection for strings in double quotes. */
export class QuotedStrings {
  readonly #connection: Connection;
  readonly #guard: Guard;
  readonly #counted: QuotedStringCount;
  #countBefore = 0;
  /** Null during a load, in which only copies are checked. */
  #rules: SqlRules | null = null;
  #mode: 'load' | 'warn' | 'refuse' = 'load';
  #hasNoticed = false;

  constructor(connection: Connection, guard: Guard) {
    this.#connection = connection;
    this.#guard = guard;
    this.#counted = quotedStringCountOf(connection.handle.instance);
  }

  /** Begins a request. Returns whether earlier statements were checked by other rules. */
  enter(rules: SqlRules | null): boolean {
    const before = this.#mode;
    this.#rules = rules;
    if (rules === null) this.#mode = 'load';
    else this.#mode = rules.allowsQuotedStrings ? 'warn' : 'refuse';
    return this.#mode !== before;
  }

  /** Call it before a statement is prepared. */
  willPrepare(): void {
    this.#countBefore = this.#counted.count;
  }

  /** Whether the statement that was just prepared needs `check`. */
  isSuspect({ schemaChange, createsTemporary }: Readonly<Observed>): boolean {
    if (this.#mode === 'load') return this.#hasCounted;
    return this.#hasCounted || schemaChange !== null || createsTemporary;
  }

  /**
   * Checks a statement whose text is `sql`. Returns null unless it is a misquoted copy.
   *
   * @throws {SqliteError} if the database's setting forbids another of its strings
   */
  check(statement: Statement, sql: string, observed: Readonly<Observed>): MisquotedCopy | null {
    const isSchema = observed.schemaChange !== null || observed.createsTemporary;
    const mayCopy = isSchema || (SELECTS.test(sql) && !statement.isReadOnly);
    const mayWarn = this.#mode === 'warn' && !this.#hasNoticed && sql.length <= WARNED_LENGTH_MAX;
    const isWanted = mayWarn || this.#mode === 'refuse';
    if (!(mayCopy || isWanted) || observed.pragma !== null || !sql.includes('"')) return null;
    const tokens = tokensIn(sql).filter(({ text }) => text !== ';');
    const mayStore = mayCopy && this.#hasCounted && !statement.isExplain;
    const copied = mayStore ? this.#stringAmong(sql, copiedColumns(tokens, this.#columnsOf)) : null;
    const found = isWanted ? this.#anyString(sql, tokens) : null;
    if (found !== null && this.#mode === 'warn') this.#notice(tokens);
    if (copied !== null) {
      const mayBeEmpty = !isSchema && this.#mode !== 'refuse';
      return {
        column: copied,
        sources: sourcesOf(tokens),
        statement: withoutValues(tokens),
        mayBeEmpty,
      };
    }
    if (found === null || this.#mode === 'warn') return null;
    const advice = 'should this be a string literal in single-quotes?';
    throw noColumn(found, `${advice} The database's setting doubleQuotedStrings is false`);
  }

  get #hasCounted(): boolean {
    return this.#counted.count !== this.#countBefore;
  }

  #notice(tokens: readonly Token[]): void {
    this.#hasNoticed = true;
    this.#rules?.notice({ kind: 'quoted string', statement: withoutValues(tokens) });
  }

  #anyString(sql: string, tokens: readonly Token[]): string | null {
    const start = startOfViewQuery(tokens);
    if (start === null)
      return this.#hasCounted ? this.#stringAmong(sql, tokens.filter(isDoubleQuoted)) : null;
    // SQLite resolves the names in a view only when the view is used.
    const query = sql.slice(start);
    return this.#stringAmong(query, tokensIn(query).filter(isDoubleQuoted));
  }

  /** Returns the text of one of `tokens` that SQLite takes for a string, or null. */
  #stringAmong(sql: string, tokens: readonly Token[]): string | null {
    if (tokens.length === 0) return null;
    const { handle } = this.#connection;
    const missing = this.#guard.asOwner(() => missingColumnOf(handle, asNames(sql, tokens)));
    return tokens.some(({ text }) => unquote(text) === missing) ? missing : null;
  }

  readonly #columnsOf = (table: string, schema: string | null): readonly string[] => {
    const names = (schema === null ? [table] : [table, schema]).map(literal).join();
    const sql = `SELECT json_group_array(name) FROM ${BUILT_IN}.pragma_table_info(${names})`;
    return JSON.parse(this.#guard.asOwner(() => textFrom(this.#connection, sql))) as string[];
  };
}

function noColumn(name: string, advice: string): SqliteError {
  return new SqliteError(RESULT.error, `no such column: "${name}" - ${advice}`);
}
