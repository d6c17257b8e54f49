/**
 * Checks the tables that a statement uses against the client's rights. SQLite reports each table
 * access while it prepares the statement. It reports inner views before the views that use them, so
 * the accesses are first collected and then checked together.
 *
 * A view or trigger may use tables that are forbidden to the client. With each access, SQLite
 * reports the name of the view or trigger that makes it. That name cannot be trusted in two cases:
 * - A common table expression can pose as a view by taking its name. SQL that contains WITH
 *   therefore gets no access through views or triggers.
 * - In a DELETE or UPDATE on a view, SQLite reports the client's own WHERE clause as if it were
 *   part of the view. The view that is being changed therefore grants no access.
 */

import { foldName } from '../../base/pure/text.ts';
import type { TableRights } from '../request/table-rights.ts';
import type { ResultColumn } from '../result/rows-writer.ts';
import { namesIn } from '../text/names.ts';
import { reachOf } from './pragmas.ts';

/** SQLite's authorizer action codes; see https://www.sqlite.org/c3ref/c_alter_table.html. */
const PRAGMA = 19;
const READ = 20;
const FUNCTION_CALL = 31;

/** The authorizer action codes for DELETE, INSERT and UPDATE. */
const WRITES: ReadonlySet<number> = new Set([9, 18, 23]);

/**
 * Authorizer action codes that are always allowed: CREATE and DROP of temporary indexes and tables,
 * SELECT, transactions, savepoints and recursive queries. If one of these actions reads a table,
 * SQLite reports the read as a separate action.
 */
const HARMLESS: ReadonlySet<number> = new Set([3, 4, 12, 13, 21, 22, 32, 33]);

/** Functions that reveal other clients' changes, or data outside the permitted tables. */
const REVEALING = /^(?:total_changes|rtreecheck|sqlite_offset)$/;

/**
 * Matches table-valued functions that need no table rights. `vector_top_k` and the `pragma_`
 * functions are checked when they run. The others read only their arguments.
 */
const FUNCTION = /^(?:json_each|json_tree|generate_series|vector_top_k|pragma_.*)$/;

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
  /** The column name, or an empty string if no column is named, as in `SELECT count(*)`. */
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
  /**
   * Whether SQLite has called the authorizer for this statement. SQLite makes no call for a REINDEX
   * or DROP IF EXISTS that finds no object to act on. Such statements are denied, because their
   * success would tell the client that the object does not exist.
   */
  #isAsked = false;
  /** Whether a view or trigger uses tables that the client may not access directly. */
  usesForbiddenTables = false;
  /** The views that use tables that the client may not access directly. */
  views: readonly string[] = [];

  constructor({ reads, writes }: TableRights) {
    this.#reads = reads === null ? null : namesOf(reads);
    this.#writes = namesOf(writes);
  }

  /**
   * Whether the client may use a PRAGMA. For a function such as `pragma_table_info()`, this check
   * happens when the statement runs, not when it is prepared.
   */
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

  /** Returns a table that the statement changes and the client may only read, or null. */
  readOnlyTable(): string | null {
    const isReadOnly = (access: Access): boolean =>
      access.isWrite &&
      access.user === null &&
      this.#mayRead(access.table) &&
      !this.#isGranted(access);
    const table = this.#accesses.find(isReadOnly)?.table ?? null;
    return table === null || BUILT_IN.test(table) ? null : table;
  }

  /**
   * Whether the client may execute the prepared statement `sql`. A statement may normally reach
   * forbidden tables through a view or trigger. An EXPLAIN statement may not, because its output
   * would reveal the definition of the view or trigger.
   */
  permits(sql: string, isExplain: boolean, schema: () => Schema): boolean {
    const doubtful = this.#accesses.filter((access) => !this.#isGranted(access));
    this.usesForbiddenTables = doubtful.length > 0;
    if (!this.usesForbiddenTables) return this.#isAsked;
    const known = schema();
    this.views = [...known.views].filter((name) => doubtful.some(({ user }) => user === name));
    const users =
      isExplain || mayShadowNames(sql) ? new Set<string>() : this.#trustedObjects(known);
    const within = new Set<string>();
    for (const { table, user } of this.#accesses)
      if (user !== null && users.has(user)) within.add(table);
    if (doubtful.some(({ isWrite, user }) => isWrite && user !== null) && resolvesConflicts(sql))
      return false;
    return doubtful.every((access) => {
      const { table, column, database, user, isWrite } = access;
      if ((user !== null && users.has(user)) || this.#isShadow(access, sql, known)) return true;
      if (isWrite) return false;
      const exists = known.tables.has(table) || known.views.has(table) || BUILT_IN.test(table);
      if (FUNCTION.test(table) && !exists) return true;
      if (column !== '' || user !== null) return false;
      // This read names no column, as in count(*). For such a read, SQLite does not say whether a
      // view made it. Allow the read if a permitted view or trigger uses the same table. Also allow
      // it if `table` is not in the schema, since it then names a common table expression.
      if (database !== null) return within.has(table);
      return !exists;
    });
  }

  /**
   * Returns the constraint error message to show to the client. A trigger can violate a constraint
   * of a table that the client may not write. If that may have happened, the table and column names
   * are removed from the message.
   */
  describeConstraint(message: string): string {
    const [, problem, table = ''] = /^(.*?(?: failed| column)):? ([^.]*)/.exec(message) ?? [];
    const isOther = this.usesForbiddenTables && !this.#writes.has(foldName(table));
    return isOther && problem !== undefined ? problem : message;
  }

  /** Returns `columns`, with `table` set to null wherever the client may not read that table. */
  describeColumns(columns: readonly ResultColumn[]): readonly ResultColumn[] {
    if (!this.usesForbiddenTables) return columns;
    return columns.map((column) =>
      column.table === null || this.#mayRead(foldName(column.table))
        ? column
        : { ...column, table: null },
    );
  }

  /**
   * Whether the client may call the SQL function `name`. Read-only clients may not call
   * `changes()`, because it could only tell them about another client's write.
   */
  #permitsFunction(name: string): boolean {
    return !REVEALING.test(name) && (name !== 'changes' || this.#writes.size > 0);
  }

  #mayRead(table: string): boolean {
    return this.#reads === null || this.#reads.has(table);
  }

  #isGranted({ table, column, database, isWrite }: Access): boolean {
    // Temporary tables belong to the client, so it may use them freely. Built-in tables are the
    // exception, because a name such as `temp.dbstat` still reads shared data.
    const isBuiltIn = column === '' && !isWrite && BUILT_IN.test(table);
    if (database === 'temp' && !isBuiltIn) return true;
    return isWrite ? this.#writes.has(table) : this.#mayRead(table);
  }

  /**
   * Whether the access is allowed as an internal access by a virtual table. Virtual tables such as
   * FTS5 store their data in shadow tables. The client needs rights only on the virtual table.
   */
  #isShadow({ table, isWrite }: Access, sql: string, { shadows }: Schema): boolean {
    // Deny SQL that mentions the shadow table, because reading it could reveal deleted rows.
    if (!shadows.has(table) || withoutQuotes(sql).includes(withoutQuotes(table))) return false;
    const owner = table.slice(0, Math.max(0, table.lastIndexOf('_')));
    return isWrite ? this.#writes.has(owner) : this.#mayRead(owner);
  }

  /**
   * Returns the names of the objects that may access tables even if the client itself may not:
   * - triggers;
   * - views that the client may read;
   * - views used by another object in this list.
   */
  #trustedObjects({ views, triggers }: Schema): Names {
    const changed = new Set<string>();
    for (const { table, user, isWrite } of this.#accesses)
      if (isWrite && user === null) changed.add(table);
    const shown = new Set([...views].filter((name) => !changed.has(name)));
    // SQLite identifies the view or trigger that makes an access only by name. Do not trust a
    // trigger that shares its name with a view, because the view would then be trusted too.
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

/**
 * Whether `sql` contains the word WITH or `main`. With either, a client could make its own table
 * access look like an access by a view:
 * - WITH can define a common table expression that has the same name as a view.
 * - SQLite's authorizer reports `SELECT count(*) FROM main.t` just as if a view had read `t`.
 */
function mayShadowNames(sql: string): boolean {
  for (const { text, quote } of namesIn(sql))
    if (/^main$/i.test(text) || (quote === '' && /^with$/i.test(text))) return true;
  return false;
}

/**
 * Whether `sql` has a conflict clause, such as OR REPLACE or DO UPDATE. Such a clause overrides the
 * conflict handling inside the triggers that the statement fires, so a client could use it to
 * influence writes to forbidden tables.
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

/**
 * Whether `sql` has a USING or NATURAL join. Such a join reads the columns that it compares, but
 * SQLite does not call the authorizer for those reads.
 */
export function joinsByName(sql: string): boolean {
  for (const { text, quote } of namesIn(sql))
    if (quote === '' && /^(?:using|natural)$/i.test(text)) return true;
  return false;
}
