/**
 * Watches what a client's statements want to do. SQLite asks while it prepares them, views and
 * triggers included, and again when it has to prepare them anew.
 */

import { foldName } from '../base/text.ts';
import type { TableRights } from '../command/table-rights.ts';
import type { Connection } from '../engine/connection.ts';
import { RESULT, SqliteError } from '../engine/errors.ts';
import type { ResultColumn } from '../result/rows-writer.ts';
import { type PragmaUse, usePragma } from './pragmas.ts';
import { joinsByName, type Schema, TableGuard } from './table-guard.ts';
import type { Watch } from './watch.ts';

const OK = 0;
const DENY = 1;
const IGNORE = 2;

/** Action codes of https://www.sqlite.org/c3ref/c_alter_table.html. */
const ACTION = {
  createTable: 2,
  insert: 18,
  pragma: 19,
  select: 21,
  transaction: 22,
  attach: 24,
  detach: 25,
  alterTable: 26,
  createVirtualTable: 29,
  savepoint: 32,
} as const;

/**
 * Those that change what the schema of the database says: of indexes, tables, triggers and views,
 * ALTER TABLE, and of virtual tables.
 */
const SCHEMA_CHANGES: ReadonlySet<number> = new Set([1, 2, 7, 8, 10, 11, 16, 17, 26, 29, 30]);

/** Gets a row for each new object. SQLite uses both names for the temporary one. */
const SCHEMA_TABLE = /^sqlite_(?:temp_)?master$/;

/** The same for what is not there. */
const NOT_PERMITTED =
  'no such table, column or function, or something that this user has no right to use';

const JOINS_BY_NAME =
  'Cannot use USING or NATURAL JOIN with rights on single tables: join with ON instead';

const TEXT_IN_DOUBLE_QUOTES =
  'Cannot use this view with rights on single tables: make it with texts in single quotes';

/** SQLite's VACUUM attaches a database of this name for itself. */
const VACUUM_PREFIX = 'vacuum_';

/** What is wrong with a text whatever there is in the database. */
const SYNTAX = /^(?:near ".*": syntax error|incomplete input|unrecognized token: .*)$/s;

/**
 * Half of SQLite's stack. What is nested through triggers, foreign keys or views takes a part of it
 * for each level; what is nested in the text itself has limits of its own.
 */
export const STACK_BYTES_MAX = 262_144;

/** What SQLite said about a statement while it prepared it. */
export interface Observed {
  /** BEGIN, COMMIT, ROLLBACK or SAVEPOINT, which stands for RELEASE and ROLLBACK TO too. */
  control: string | null;
  pragma: PragmaUse | null;
  /** It creates something that only this connection has. */
  createsTemporary: boolean;
  /** BEGIN, RELEASE or ROLLBACK of a savepoint, whose name has no capitals of ASCII. */
  savepoint: { readonly operation: string; readonly name: string } | null;
  schemaChange: SchemaChange | null;
}

/** What a statement does to the schema. */
export interface SchemaChange {
  /** A new table; null: it does something else. */
  readonly created: string | null;
  /** The table begins with the result of a SELECT. */
  readonly copies: boolean;
}

/** Of a statement about which there is nothing to know. */
export const NOTHING_OBSERVED: Readonly<Observed> = {
  control: null,
  pragma: null,
  createsTemporary: false,
  savepoint: null,
  schemaChange: null,
};

/** Decides for one connection. */
export class Guard {
  /** Why something was denied, in words for the client. */
  reason: string | null = null;
  /** The schema changed: what is known about the statements that are kept may be wrong. */
  isStale = false;
  /** Of the statement that was prepared last, or again while it was executed. */
  schemaChange: SchemaChange | null = null;
  readonly #watch: Watch;
  #rights: TableRights | null = null;
  #observed: Observed | null = null;
  #tables: TableGuard | null = null;
  #isClients = false;

  constructor(connection: Connection, watch: Watch) {
    this.#watch = watch;
    connection.setAuthorizer((action, first, second, ...[named, user]) => {
      if (!this.#isClients) return OK;
      // It may be as the text has it.
      const database = named === null ? null : foldName(named);
      // SQLite asks its progress handler too seldom while it prepares.
      if (watch.isOver(1)) return DENY;
      if (connection.stackBytes > STACK_BYTES_MAX)
        return this.#deny('nested too deeply, through triggers, foreign keys or views');
      if (!this.#isPermitted(action, first ?? '', second, { database, user }))
        return this.#deny(NOT_PERMITTED);
      return this.#decide(action, first ?? '', second, database);
    });
  }

  /** What the client may use; null: everything. */
  get rights(): TableRights | null {
    return this.#rights;
  }

  set rights(rights: TableRights | null) {
    this.#rights = rights;
    this.#tables = null;
  }

  /**
   * Runs `call`, which prepares a client's statement, and notes what there is to know about it.
   *
   * @throws {SqliteError} which tells of nothing that the client may not use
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
      throw this.#tables === null ? cause : withoutNames(cause);
    } finally {
      this.#observed = null;
    }
  }

  /**
   * Judges a text before anything of it is prepared.
   *
   * @throws {SqliteError} when nobody could tell which tables it uses
   */
  checkText(sql: string): void {
    if (this.#rights === null || this.#rights.reads === null || !joinsByName(sql)) return;
    throw new SqliteError(RESULT.auth, JOINS_BY_NAME);
  }

  /**
   * Judges the statement `sql`, which was prepared last.
   *
   * @throws {SqliteError} when the client may not use all the tables that it uses
   */
  check(sql: string, isExplain: boolean, schema: () => Schema): void {
    if (this.#tables === null) return;
    if (this.#tables.permits(sql, isExplain, () => this.asOwner(schema))) return;
    this.reason = NOT_PERMITTED;
    throw new SqliteError(RESULT.auth, NOT_PERMITTED);
  }

  /** The last statement uses, through a view or trigger, what its client may not. */
  get usesOthers(): boolean {
    return this.#tables?.hasOthers ?? false;
  }

  /**
   * Judges the views that the last statement uses by `prepare`, which takes no text in double
   * quotes: SQLite looks for such a name in the statement around the view, too.
   *
   * @throws {SqliteError} when a view is not complete by itself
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

  /** `message` of a constraint that failed, as far as the client may know it. */
  describeConstraint(message: string): string {
    return this.#tables?.describeConstraint(message) ?? message;
  }

  /** `columns` of a result, as far as the client may know where they come from. */
  describeColumns(columns: readonly ResultColumn[]): readonly ResultColumn[] {
    return this.#tables?.describeColumns(columns) ?? columns;
  }

  /** Runs a statement of ours while a client's text is under way. */
  asOwner<T>(call: () => T): T {
    const isClients = this.#isClients;
    this.#isClients = false;
    try {
      return call();
    } finally {
      this.#isClients = isClients;
    }
  }

  /** What SQLite prepares from now on is a client's. */
  enter(): void {
    this.reason = null;
    this.#isClients = true;
  }

  /** What it prepares from now on is ours, and may do anything. */
  leave(): void {
    this.#isClients = false;
  }

  #decide(action: number, first: string, second: string | null, place: string | null): number {
    // There it is the column to be dropped.
    const database = action === ACTION.alterTable ? first : place;
    // Clients can attach nothing, so any other database is ours.
    if (database !== null && database !== 'main' && database !== 'temp')
      return database.startsWith(VACUUM_PREFIX) ? OK : this.#deny(`unknown database ${database}`);
    const observed = this.#observed;
    if (action === ACTION.attach || action === ACTION.detach) return this.#attach(first);
    if (action === ACTION.pragma) return this.#pragma(first, second);
    if (action === ACTION.createVirtualTable && database === 'temp')
      return this.#deny('Cannot create a temporary virtual table; create it in the database');
    this.#noteSchemaChange(action, first);
    if (observed === null) return this.#whileExecuted();
    if (action === ACTION.transaction) observed.control = first;
    if (action === ACTION.savepoint) {
      observed.control = 'SAVEPOINT';
      observed.savepoint = { operation: first, name: foldName(second ?? '') };
    }
    // Not by the action codes for TEMP: SQLite does not use them for CREATE TABLE temp.t.
    if (action === ACTION.insert && database === 'temp' && SCHEMA_TABLE.test(first))
      observed.createsTemporary = true;
    return OK;
  }

  #noteSchemaChange(action: number, name: string): void {
    const created = action === ACTION.createTable ? name : null;
    if (SCHEMA_CHANGES.has(action)) this.schemaChange ??= { created, copies: false };
    const known = this.schemaChange;
    if (action === ACTION.select && known !== null && known.created !== null)
      this.schemaChange = { ...known, copies: true };
  }

  /** By the client's rights. A virtual table may read its own tables while it is used. */
  #isPermitted(
    action: number,
    first: string,
    second: string | null,
    place: { readonly database: string | null; readonly user: string | null },
  ): boolean {
    if (this.#tables === null) return true;
    if (this.#observed !== null) return this.#tables.note(action, first, second, place);
    // A running VACUUM attaches the copy that it makes.
    if (action === ACTION.attach) return false;
    return action !== ACTION.pragma || this.#tables.permitsPragma(first, second);
  }

  /** SQLite prepares a statement of its own for the client's, or the client's again. */
  #whileExecuted(): number {
    if (!this.#watch.isIdle) return OK;
    this.isStale = true;
    // What the client may use has to be judged again, too.
    return this.#watch.giveUp() || this.#rights !== null ? DENY : OK;
  }

  #attach(file: string): number {
    if (this.#observed !== null)
      return this.#deny(
        'Cannot ATTACH or DETACH a database: a request sees one database only; ' +
          'copy the tables into this one',
      );
    // A running VACUUM: into a database without a name, or into a file.
    if (file === '') return OK;
    return this.#deny('Cannot VACUUM INTO a file: it would be on one node only; take a backup');
  }

  #pragma(name: string, value: string | null): number {
    const use = usePragma(name, value);
    // Asked as a table: SELECT * FROM pragma_optimize.
    if (this.#observed === null) return use.kind === 'native' || value === null ? OK : IGNORE;
    this.#observed.pragma = use;
    return use.kind === 'native' || use.kind === 'upkeep' ? OK : IGNORE;
  }

  #deny(reason: string): number {
    this.reason = reason;
    return DENY;
  }
}

/** What is not there and what is not allowed are the same error. */
function withoutNames(cause: unknown): unknown {
  const isPlain = cause instanceof SqliteError && cause.cause === undefined;
  if (!isPlain || cause.primary !== RESULT.error || SYNTAX.test(cause.message)) return cause;
  return new SqliteError(RESULT.auth, NOT_PERMITTED);
}
