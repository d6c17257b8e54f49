/**
 * Checks the tables that a statement uses against the client's rights. SQLite reports each access
 * while preparing, innermost views first, so the decision is made at the end.
 *
 * A view or trigger may use tables that the client may not; SQLite then reports its name with the
 * access. That name cannot be trusted in two cases:
 * - A common table expression can have a view's name, so SQL with WITH gets no indirect access.
 * - In a DELETE or UPDATE on a view (possible with triggers), SQLite attributes the client's own
 *   conditions to the view, so that view grants no access.
 */

import { foldName } from '../base/text.ts';
import type { TableRights } from '../command/table-rights.ts';
import type { ResultColumn } from '../result/rows-writer.ts';
import { namesIn } from '../sql/names.ts';
import { reachOf } from './pragmas.ts';

/** Action codes of https://www.sqlite.org/c3ref/c_alter_table.html. */
const PRAGMA = 19;
const READ = 20;
const FUNCTION_CALL = 31;

/** DELETE, INSERT and UPDATE. */
const WRITES: ReadonlySet<number> = new Set([9, 18, 23]);

/**
 * Actions that by themselves touch no shared table: CREATE and DROP of temporary indexes and
 * tables, SELECT, transactions, savepoints and recursion.
 */
const HARMLESS: ReadonlySet<number> = new Set([3, 4, 12, 13, 21, 22, 32, 33]);

/** Functions that reveal other clients' changes, or data outside the permitted tables. */
const REVEALING = /^(?:total_changes|rtreecheck|sqlite_offset)$/;

/** Table-valued functions that read only their arguments. PRAGMAs are authorized separately. */
const FUNCTION = /^(?:json_each|json_tree|pragma_.*)$/;

/** SQLite's built-in tables, which the schema does not list. */
const BUILT_IN = /^(?:sqlite_.*|dbstat|bytecode|tables_used)$/;

/** A set of lowercase names. */
type Names = ReadonlySet<string>;

/** The names of the objects in the database, by kind. */
export interface Schema {
  readonly tables: Names;
  readonly views: Names;
  readonly triggers: Names;
  /** Tables that belong to virtual tables; see https://www.sqlite.org/vtab.html#xshadowname. */
  readonly shadows: Names;
}

interface Access {
  readonly table: string;
  /** Empty if the statement uses the table without naming a column. */
  readonly column: string;
  readonly database: string | null;
  /** The view, trigger or common table expression that makes the access; null if it is direct. */
  readonly user: string | null;
  readonly isWrite: boolean;
}

/** Records the table accesses of one statement, and decides whether they are allowed. */
export class TableGuard {
  readonly #reads: Names | null;
  readonly #writes: Names;
  readonly #accesses: Access[] = [];
  /** Whether SQLite called the authorizer; it does not for a no-op REINDEX or DROP IF EXISTS. */
  #isAsked = false;
  /** Whether a view or trigger uses tables that the client may not access directly. */
  hasOthers = false;
  /** The views that use tables that the client may not access directly. */
  views: readonly string[] = [];

  constructor({ reads, writes }: TableRights) {
    this.#reads = reads === null ? null : namesOf(reads);
    this.#writes = namesOf(writes);
  }

  /** Whether the client may use a PRAGMA. Table-valued PRAGMAs are checked during execution. */
  permitsPragma(name: string, value: string | null): boolean {
    const reach = reachOf(name, value);
    if (reach === 'table') return this.#mayRead(foldName(value ?? ''));
    return reach === 'nothing' || (reach === 'schema' && this.#reads === null);
  }

  /** Records an authorizer call. Returns false if the action is never allowed for this client. */
  note(
    action: number,
    first: string,
    second: string | null,
    place: { readonly database: string | null; readonly user: string | null },
  ): boolean {
    this.#isAsked = true;
    if (action === PRAGMA) return this.permitsPragma(first, second);
    if (action === FUNCTION_CALL) return this.#permitsFunction(second ?? '');
    const isWrite = WRITES.has(action);
    if (!isWrite && action !== READ) return HARMLESS.has(action);
    const user = place.user === null ? null : foldName(place.user);
    const [table, column] = [foldName(first), second ?? ''];
    this.#accesses.push({ table, column, database: place.database, user, isWrite });
    return true;
  }

  /**
   * Whether the client may execute the prepared statement `sql`. EXPLAIN gets no access through
   * views and triggers, because it would reveal their definitions.
   */
  permits(sql: string, isExplain: boolean, schema: () => Schema): boolean {
    const doubtful = this.#accesses.filter((access) => !this.#isGranted(access));
    this.hasOthers = doubtful.length > 0;
    if (!this.hasOthers) return this.#isAsked;
    const known = schema();
    this.views = [...known.views].filter((name) => doubtful.some(({ user }) => user === name));
    const users = isExplain || renames(sql) ? new Set<string>() : this.#usersIn(known);
    const within = new Set<string>();
    for (const { table, user } of this.#accesses)
      if (user !== null && users.has(user)) within.add(table);
    if (doubtful.some(({ isWrite, user }) => isWrite && user !== null) && resolvesConflicts(sql))
      return false;
    return doubtful.every((access) => {
      const { table, column, database, user, isWrite } = access;
      if ((user !== null && users.has(user)) || this.#isShadow(access, sql, known)) return true;
      if (isWrite) return false;
      const isThere = known.tables.has(table) || known.views.has(table) || BUILT_IN.test(table);
      if (FUNCTION.test(table) && !isThere) return true;
      if (column !== '' || user !== null) return false;
      // An access without a column is allowed for a common table expression or a view's base table.
      if (database !== null) return within.has(table);
      return !isThere;
    });
  }

  /** Removes the names from a constraint error if it concerns a table that only a trigger uses. */
  describeConstraint(message: string): string {
    const [, problem, table = ''] = /^(.*?(?: failed| column)):? ([^.]*)/.exec(message) ?? [];
    const isOther = this.hasOthers && !this.#writes.has(foldName(table));
    return isOther && problem !== undefined ? problem : message;
  }

  /** `columns` without the names of tables that only a view uses. */
  describeColumns(columns: readonly ResultColumn[]): readonly ResultColumn[] {
    if (!this.hasOthers) return columns;
    return columns.map((column) =>
      column.table === null || this.#mayRead(foldName(column.table))
        ? column
        : { ...column, table: null },
    );
  }

  /**
   * `changes()` reports the previous write, possibly another client's, so it needs write rights.
   */
  #permitsFunction(name: string): boolean {
    return !REVEALING.test(name) && (name !== 'changes' || this.#writes.size > 0);
  }

  #mayRead(table: string): boolean {
    return this.#reads === null || this.#reads.has(table);
  }

  #isGranted({ table, column, database, isWrite }: Access): boolean {
    // Built-in tables resolve under any database name, so `temp` does not make them private.
    const isBuiltIn = column === '' && !isWrite && BUILT_IN.test(table);
    if (database === 'temp' && !isBuiltIn) return true;
    return isWrite ? this.#writes.has(table) : this.#mayRead(table);
  }

  /** Whether this is a permitted virtual table, such as FTS5, accessing its own shadow table. */
  #isShadow({ table, isWrite }: Access, sql: string, { shadows }: Schema): boolean {
    // The client may not name a shadow table itself: it can contain deleted rows.
    if (!shadows.has(table) || withoutQuotes(sql).includes(withoutQuotes(table))) return false;
    const owner = table.slice(0, Math.max(0, table.lastIndexOf('_')));
    return isWrite ? this.#writes.has(owner) : this.#mayRead(owner);
  }

  /** Returns the objects that grant access: triggers, readable views, and views that those use. */
  #usersIn({ views, triggers }: Schema): Names {
    const changed = new Set<string>();
    for (const { table, user, isWrite } of this.#accesses)
      if (isWrite && user === null) changed.add(table);
    const shown = new Set([...views].filter((name) => !changed.has(name)));
    // A trigger and a view can have the same name.
    const users = new Set([...triggers].filter((name) => !views.has(name)));
    for (const view of shown) if (this.#mayRead(view)) users.add(view);
    for (let size = 0; size < users.size;) {
      size = users.size;
      for (const { table, user } of this.#accesses)
        if (user !== null && users.has(user) && shown.has(table)) users.add(table);
    }
    return users;
  }
}

function withoutQuotes(text: string): string {
  return foldName(text.replaceAll(/["'`[\]]/g, ''));
}

function namesOf(names: readonly string[]): Names {
  return new Set(names.map(foldName));
}

/** Whether `sql` could shadow the name of a view or table. */
function renames(sql: string): boolean {
  for (const { text, quote } of namesIn(sql))
    if (/^main$/i.test(text) || (quote === '' && /^with$/i.test(text))) return true;
  return false;
}

/**
 * Whether `sql` has a conflict clause, which SQLite also applies to writes by triggers. With DO
 * UPDATE, conflicts in triggers become errors, regardless of the trigger's own clause.
 */
function resolvesConflicts(sql: string): boolean {
  let before = '';
  for (const { text, quote } of namesIn(sql)) {
    const word = quote === '' ? text.toLowerCase() : '';
    if (word === 'or' && (before === 'insert' || before === 'update')) return true;
    if (word === 'into' && before === 'replace') return true;
    if (word === 'update' && before === 'do') return true;
    before = word;
  }
  return false;
}

/** Whether `sql` has USING or NATURAL. SQLite does not call the authorizer for those columns. */
export function joinsByName(sql: string): boolean {
  for (const { text, quote } of namesIn(sql))
    if (quote === '' && /^(?:using|natural)$/i.test(text)) return true;
  return false;
}
