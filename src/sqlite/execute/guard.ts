/**
 * The authorizer for client statements. SQLite calls it whenever it prepares or re-prepares a
 * statement, including the views and triggers that the statement uses.
 */

import { foldName } from '../../base/pure/text.ts';
import type { TableRights } from '../request/table-rights.ts';
import type { ResultColumn } from '../result/rows-writer.ts';
import type { Control } from '../text/control.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { type PragmaUse, usePragma } from './pragmas.ts';
import { joinsByName, type Schema, TableGuard } from './table-guard.ts';
import { lossIn } from './temporary-schema.ts';
import type { Watch } from './watch.ts';

const OK = 0;
const DENY = 1;
const IGNORE = 2;

/** SQLite's authorizer action codes. See https://www.sqlite.org/c3ref/c_alter_table.html. */
const ACTION = {
  createTable: 2,
  dropTable: 11,
  insert: 18,
  pragma: 19,
  select: 21,
  transaction: 22,
  attach: 24,
  detach: 25,
  alterTable: 26,
  analyze: 28,
  createVirtualTable: 29,
  savepoint: 32,
} as const;

/**
 * Action codes that change the schema: CREATE and DROP of indexes, tables, triggers, views and
 * virtual tables, and ALTER TABLE.
 */
const SCHEMA_CHANGES: ReadonlySet<number> = new Set([1, 2, 7, 8, 10, 11, 16, 17, 26, 29, 30]);

/** The kind of each operation that SQLite reports for a transaction, and for a savepoint. */
const TRANSACTION = { BEGIN: 'begin', COMMIT: 'commit', ROLLBACK: 'rollback' } as const;
const SAVEPOINT = { BEGIN: 'savepoint', RELEASE: 'release', ROLLBACK: 'rollback-to' } as const;

/** Matches both names under which SQLite may report the schema table of the `temp` database. */
const SCHEMA_TABLE = /^sqlite_(?:temp_)?master$/;

/** Missing and forbidden objects get the same error, so a client cannot tell which ones exist. */
const NOT_PERMITTED = 'no such table, column or function, or this user has no right to use it';

const JOINS_BY_NAME =
  'Cannot use USING or NATURAL JOIN with per-table rights: join with ON instead';

const TEXT_IN_DOUBLE_QUOTES =
  'Cannot use this view as a user who is restricted to certain tables: the view contains ' +
  'a double-quoted string. Recreate the view with its strings in single quotes';

/** The name prefix of the scratch database that SQLite attaches during VACUUM. */
const VACUUM_PREFIX = 'vacuum_';

/** Matches syntax errors. Any client may see these, as they reveal nothing about the database. */
const SYNTAX = /^(?:near ".*": syntax error|incomplete input|unrecognized token: .*)$/s;

/**
 * The most stack space that SQLite may use to prepare a statement: half of its stack. A statement
 * that needs more is rejected, so that deeply nested triggers, foreign keys or views cannot
 * overflow the stack.
 */
export const STACK_BYTES_MAX = 262_144;

/** Facts that the authorizer collected while SQLite prepared a statement. */
export interface Observed {
  control: Control | null;
  pragma: PragmaUse | null;
  /** Whether the statement creates a temporary object, which only this connection sees. */
  createsTemporary: boolean;
  dropsTable: boolean;
  schemaChange: SchemaChange | null;
}

/** What a statement does to the schema. */
export interface SchemaChange {
  /** Name of the created table, or null for any other schema change. */
  readonly created: string | null;
  /** Whether the table is filled from a SELECT (CREATE TABLE … AS). */
  readonly copies: boolean;
  /** Whether it concerns one of SQLite's own tables, such as the one that ANALYZE creates. */
  readonly isInternal: boolean;
}

/** A change of the user's schema that creates no table. */
export const OTHER_SCHEMA_CHANGE: SchemaChange = {
  created: null,
  copies: false,
  isInternal: false,
};

/** The `Observed` value of a statement with no special effects. */
export const NOTHING_OBSERVED: Readonly<Observed> = {
  control: null,
  pragma: null,
  createsTemporary: false,
  dropsTable: false,
  schemaChange: null,
};

/** Authorizes the statements of one connection. */
export class Guard {
  /** The error message for the client when an action was denied. */
  reason: string | null = null;
  /** Set when the schema has changed, which means that the statement cache must be cleared. */
  isStale = false;
  /** The schema change of the statement that was most recently prepared or re-prepared. */
  schemaChange: SchemaChange | null = null;
  /** Set when SQLite prepares an ANALYZE, which `PRAGMA optimize` also does while it runs. */
  hasSeenAnalyze = false;
  readonly #connection: Connection;
  readonly #watch: Watch;
  #rights: TableRights | null = null;
  #observed: Observed | null = null;
  #tables: TableGuard | null = null;
  #isChecking = false;

  constructor(connection: Connection, watch: Watch) {
    this.#connection = connection;
    this.#watch = watch;
    connection.setAuthorizer((action, first, second, ...[named, user]) => {
      if (!this.#isChecking) return OK;
      // SQLite may report the database name as the client spelled it, such as `MAIN`.
      const database = named === null ? null : foldName(named);
      // Check the time limits here too, because SQLite rarely calls the progress handler while it
      // prepares a statement.
      if (watch.isOver(1)) return DENY;
      if (connection.stackBytes > STACK_BYTES_MAX)
        return this.#deny('triggers, foreign keys or views are nested too deeply');
      if (!this.#isPermitted(action, first ?? '', second, { database, user }))
        return this.#deny(NOT_PERMITTED);
      return this.#decide(action, first ?? '', second, database);
    });
  }

  /** The tables that the client may use, or null if it is unrestricted. */
  get rights(): TableRights | null {
    return this.#rights;
  }

  set rights(rights: TableRights | null) {
    this.#rights = rights;
    this.#tables = null;
  }

  /**
   * Runs `call`, which prepares a client's statement, and collects facts about the statement.
   *
   * @throws {SqliteError} if the statement cannot be prepared. The message does not name any object
   *   that the client may not use.
   */
  observe<T>(call: () => T): { readonly result: T; readonly observed: Observed } {
    const observed: Observed = { ...NOTHING_OBSERVED };
    this.#observed = observed;
    this.schemaChange = null;
    this.#tables = this.#rights === null ? null : new TableGuard(this.#rights);
    try {
      const result = call();
      return { result, observed: { ...observed, schemaChange: this.schemaChange } };
    } catch (cause) {
      const loss = cause instanceof SqliteError ? lossIn(cause.message) : null;
      if (loss !== null) throw new SqliteError(RESULT.error, loss);
      throw this.#tables === null ? cause : withoutNames(cause);
    } finally {
      this.#observed = null;
    }
  }

  /**
   * Checks an SQL text before it is prepared.
   *
   * @throws {SqliteError} if the client may read only some tables and `sql` has USING or NATURAL
   *   JOIN. SQLite does not report the columns of such joins to the authorizer.
   */
  checkText(sql: string): void {
    if (this.#rights === null || this.#rights.reads === null || !joinsByName(sql)) return;
    throw new SqliteError(RESULT.auth, JOINS_BY_NAME);
  }

  /**
   * Checks the client's table rights for `sql`, which must be the most recently prepared statement.
   *
   * @throws {SqliteError} if the statement uses a table that is forbidden to the client
   */
  check(sql: string, isExplain: boolean, schema: () => Schema): void {
    if (this.#tables === null) return;
    if (this.#tables.permits(sql, isExplain, () => this.asOwner(schema))) return;
    const table = this.#tables.readOnlyTable();
    this.reason =
      table === null ? NOT_PERMITTED : `this user may read ${table}, but has no right to change it`;
    throw new SqliteError(RESULT.auth, this.reason);
  }

  /** Whether the last statement uses a view or trigger to reach tables forbidden to the client. */
  get usesForbiddenTables(): boolean {
    return this.#tables?.usesForbiddenTables ?? false;
  }

  /**
   * Checks the views that the last statement uses. If a view reads tables that the client may not
   * read directly, the view must not contain a double-quoted string literal.
   *
   * Such a literal could let the client bypass the view's filter. SQLite reads "x" as a column name
   * whenever a column x is in scope. By defining a column x in an outer query, the client could
   * replace the literal "x" with any value.
   *
   * The `prepare` callback must reject SQL that has double-quoted string literals.
   *
   * @throws {SqliteError} if `prepare` rejects a view
   */
  checkViews(prepare: (sql: string) => void): void {
    for (const view of this.#tables?.views ?? [])
      try {
        this.asOwner(() => {
          prepare(`SELECT * FROM main."${view.replaceAll('"', '""')}"`);
        });
      } catch (cause) {
        const isIncomplete = cause instanceof SqliteError && cause.primary === RESULT.error;
        throw isIncomplete ? new SqliteError(RESULT.auth, TEXT_IN_DOUBLE_QUOTES) : cause;
      }
  }

  /** Returns a constraint error `message` without names that the client may not see. */
  describeConstraint(message: string): string {
    return this.#tables?.describeConstraint(message) ?? message;
  }

  /** Returns result `columns` without table names that the client may not see. */
  describeColumns(columns: readonly ResultColumn[]): readonly ResultColumn[] {
    return this.#tables?.describeColumns(columns) ?? columns;
  }

  /**
   * Runs an internal statement, without restrictions, during a client's request. The client's
   * `defer_foreign_keys` stays on, although the statement may end an implicit transaction.
   */
  asOwner<T>(call: () => T): T {
    const isChecking = this.#isChecking;
    const { defersForeignKeys } = this.#connection;
    this.#isChecking = false;
    try {
      return call();
    } finally {
      this.#isChecking = isChecking;
      if (defersForeignKeys) this.#connection.defersForeignKeys = true;
    }
  }

  /** Turns access checks on. Call before running a client's statements. */
  enter(): void {
    this.reason = null;
    this.#isChecking = true;
  }

  /** Turns access checks off, so that internal statements can run without restrictions. */
  leave(): void {
    this.#isChecking = false;
  }

  #decide(action: number, first: string, second: string | null, place: string | null): number {
    // SQLite normally passes the database name in `place`, but for ALTER TABLE it is in `first`.
    const database = action === ACTION.alterTable ? first : place;
    // Clients cannot ATTACH, so every database besides `main` and `temp` is internal. Of the
    // internal databases, allow only the scratch database of VACUUM.
    if (database !== null && database !== 'main' && database !== 'temp')
      return database.startsWith(VACUUM_PREFIX) ? OK : this.#deny(`unknown database ${database}`);
    const observed = this.#observed;
    if (action === ACTION.attach || action === ACTION.detach) return this.#attach(first);
    if (action === ACTION.pragma) return this.#pragma(first, second);
    if (action === ACTION.createVirtualTable && database === 'temp')
      return this.#deny('Cannot create a temporary virtual table; create it in the main database');
    this.#noteSchemaChange(action, first);
    if (action === ACTION.analyze) return this.#analyze();
    if (observed === null) return this.#decideDuringExecution();
    if (action === ACTION.dropTable) observed.dropsTable = true;
    if (action === ACTION.transaction)
      observed.control = { kind: TRANSACTION[first as keyof typeof TRANSACTION] };
    if (action === ACTION.savepoint)
      observed.control = {
        kind: SAVEPOINT[first as keyof typeof SAVEPOINT],
        savepoint: foldName(second ?? ''),
      };
    // Detect a new temporary object by the insert into the temporary schema table. SQLite has
    // action codes for CREATE TEMP, but does not use them for CREATE TABLE temp.t.
    if (action === ACTION.insert && database === 'temp' && SCHEMA_TABLE.test(first))
      observed.createsTemporary = true;
    return OK;
  }

  #noteSchemaChange(action: number, name: string): void {
    const created = action === ACTION.createTable ? name : null;
    if (SCHEMA_CHANGES.has(action))
      this.schemaChange ??= { created, copies: false, isInternal: name.startsWith('sqlite_') };
    const known = this.schemaChange;
    if (action === ACTION.select && known !== null && known.created !== null)
      this.schemaChange = { ...known, copies: true };
  }

  /**
   * Checks whether the client's per-table rights allow an action. Table accesses are checked while
   * the client's statement is being prepared, but not while it runs. This lets a virtual table such
   * as FTS5 query its own internal tables during execution.
   */
  #isPermitted(
    action: number,
    first: string,
    second: string | null,
    place: { readonly database: string | null; readonly user: string | null },
  ): boolean {
    if (this.#tables === null) return true;
    if (this.#observed !== null) return this.#tables.note(action, first, second, place);
    // Restricted clients may not run VACUUM. It shows up here as the ATTACH of a scratch database.
    if (action === ACTION.attach) return false;
    return action !== ACTION.pragma || this.#tables.permitsPragma(first, second);
  }

  /**
   * Handles an authorizer call that arrives while a statement is being executed. SQLite is then
   * either preparing an internal statement, or preparing the client's statement again because the
   * schema has changed.
   */
  #decideDuringExecution(): number {
    if (!this.#watch.isIdle) return OK;
    this.isStale = true;
    // The schema has changed, so the earlier checks of this statement are outdated. That matters if
    // the request runs on the main thread, where only cheap statements are allowed. It also matters
    // if the client is restricted to certain tables. In both cases, deny the action, so that the
    // caller prepares and checks the statement again.
    return this.#watch.giveUp() || this.#rights !== null ? DENY : OK;
  }

  /** Moves an ANALYZE to a worker thread, where the write that follows it has no time budget. */
  #analyze(): number {
    if (this.#watch.giveUp()) return DENY;
    this.hasSeenAnalyze = true;
    return OK;
  }

  #attach(file: string): number {
    if (this.#observed !== null)
      return this.#deny(
        'Cannot ATTACH or DETACH a database: a request can use only one database. ' +
          'To use tables from another database, copy the tables into this one',
      );
    // Allow plain VACUUM, which attaches an unnamed database. VACUUM INTO attaches a file.
    if (file === '') return OK;
    return this.#deny(
      'Cannot VACUUM INTO a file: the file would exist on one node only; take a backup instead',
    );
  }

  #pragma(name: string, value: string | null): number {
    const use = usePragma(name, value);
    // `#observed` is set only while a client's statement is being prepared. If it is null, a
    // running statement issued this PRAGMA, as SELECT * FROM pragma_optimize does.
    if (this.#observed === null) return use.kind === 'native' || value === null ? OK : IGNORE;
    this.#observed.pragma = use;
    return use.kind === 'native' || use.kind === 'upkeep' ? OK : IGNORE;
  }

  #deny(reason: string): number {
    this.reason = reason;
    return DENY;
  }
}

/**
 * Replaces SQL errors such as "no such table" with the error for denied access, so that a client
 * cannot find out which objects exist.
 */
function withoutNames(cause: unknown): unknown {
  const isPlain = cause instanceof SqliteError && cause.cause === undefined;
  if (!isPlain || cause.primary !== RESULT.error || SYNTAX.test(cause.message)) return cause;
  return new SqliteError(RESULT.auth, NOT_PERMITTED);
}
