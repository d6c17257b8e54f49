/**
 * Executes libSQL's `ALTER TABLE … ALTER COLUMN … TO …`. As in libSQL, it changes the text of the
 * schema, and does not check the rows against new constraints. Unlike there, it converts them, and
 * refuses a change that would corrupt an index. See
 * https://www.sqlite.org/lang_altertable.html#otheralter for editing the schema.
 */

import { must } from '../../base/pure/assert.ts';
import { BUILT_IN } from '../../base/pure/built-in.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { foldName } from '../../base/pure/text.ts';
import { type ColumnChange, withDefinition } from '../text/alter-column.ts';
import { literal, namesIn } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { atomically, startOver, writeSchema } from './edit-schema.ts';
import { checkIndexes } from './indexed-nulls.ts';
import { affinityOf, type Column, refreshRows, type Table, tableOf } from './refresh-rows.ts';
import { textFrom } from './schema.ts';
import type { Watch } from './watch.ts';

/**
 * Returns a statement that renames the column to its own name. Preparing it checks the table, the
 * column and the client's rights. Running it makes all connections load the schema again.
 */
export function standInOf({ table, column }: ColumnChange): string {
  return `ALTER TABLE main.${quoted(table)} RENAME COLUMN ${quoted(column)} TO ${quoted(column)}`;
}

/**
 * Applies `change` atomically. The authorizer must be off.
 *
 * @throws {SqliteError} if the definition is invalid, changes how the table is stored, or does not
 *   suit the rows
 */
export function alterColumn(connection: Connection, watch: Watch, change: ColumnChange): void {
  const { totalChanges } = connection;
  atomically(connection, watch, () => replaceDefinition(connection, change));
  connection.changes = 0;
  connection.totalChanges = totalChanges;
}

function replaceDefinition(connection: Connection, change: ColumnChange): void {
  const old = tableOf(connection, change.table);
  const place = old.columns.findIndex(({ name }) => foldName(name) === foldName(change.column));
  const columnOf = ({ columns }: Table): Column =>
    must(columns[place], () => `${old.name} has no column ${change.column}`);
  const { name, affinity } = columnOf(old);
  const sql = withDefinition(old.sql, place, change.definition);
  const type = checkDefinition(connection, old, { sql, place, name });
  // A converted value can refer to another row, or to none.
  const isConverted = affinityOf(type, old.isStrict) !== affinity;
  const violations = isConverted ? countViolations(connection, old.name) : null;

  writeSchema(
    connection,
    `UPDATE main.sqlite_schema SET sql = ${literal(sql)}
    WHERE type = 'table' AND name = ${literal(old.name)}`,
  );
  connection.exec(standInOf({ ...change, column: name }));
  const table = tableOf(connection, old.name);
  refreshRows(connection, table, { column: columnOf(table), from: affinity });
  checkIndexes(connection, table.name);
  if (violations !== null) checkViolations(connection, change, violations);
}

/**
 * Lets SQLite check the new definition `sql` on a temporary table, before it can damage the schema.
 * Returns the new type of the column.
 */
function checkDefinition(
  connection: Connection,
  old: Table,
  { sql, place, name }: { readonly sql: string; readonly place: number; readonly name: string },
): string {
  const table = literal(old.name);
  const layout = layoutOf(connection, table, 'main');
  connection.exec(sql.replace(/^CREATE/i, 'CREATE TEMP'));
  const isSame = layoutOf(connection, table, 'temp') === layout;
  const type = textFrom(
    connection,
    `SELECT type FROM ${BUILT_IN}.pragma_table_xinfo(${table}, 'temp') WHERE cid = ${place}`,
  );
  startOver(connection);
  if (isSame && autoincrements(old.sql) === autoincrements(sql)) return type;
  throw refused(
    name,
    'its name, PRIMARY KEY, AUTOINCREMENT, UNIQUE and GENERATED must stay as they are. ' +
      'Rename the column, or rebuild the table',
  );
}

/** A new foreign key is a new constraint, so only those in `before` count. */
function checkViolations(
  connection: Connection,
  { table, column }: ColumnChange,
  before: ReadonlyMap<string, number>,
): void {
  const after = countViolations(connection, table);
  for (const [key, count] of before)
    if (count < (after.get(key) ?? count))
      throw refused(
        column,
        `its converted values would violate a foreign key, from ${key}. ` +
          'Correct them, or alter the parent column first',
      );
}

/** Describes the columns of a table, and the indexes that its definition creates. */
function layoutOf(connection: Connection, table: string, schema: 'main' | 'temp'): string {
  return textFrom(
    connection,
    `SELECT json_array(
      (SELECT json_group_array(json_array(lower(name), pk, hidden))
        FROM ${BUILT_IN}.pragma_table_xinfo(${table}, '${schema}')),
      (SELECT json_group_array(json_array(l.name, l.origin, x.cid, x."desc", lower(x.coll))
          ORDER BY l.name, x.seqno)
        FROM ${BUILT_IN}.pragma_index_list(${table}, '${schema}') AS l,
          ${BUILT_IN}.pragma_index_xinfo(l.name, '${schema}') AS x
        WHERE l.origin <> 'c' AND x.key))`,
  );
}

function autoincrements(create: string): boolean {
  return [...namesIn(create)].some(
    ({ text, quote }) => quote === '' && /^autoincrement$/i.test(text),
  );
}

function refused(column: string, reason: string): SqliteError {
  return new SqliteError(RESULT.error, `Cannot alter the column ${column}: ${reason}`);
}

/**
 * Counts the rows that violate each foreign key from or to the table `name`. The keys of the map
 * look like `child(a) to parent`. It is empty if foreign keys are off. The authorizer must be off.
 */
function countViolations(connection: Connection, name: string): Map<string, number> {
  if (textFrom(connection, 'PRAGMA foreign_keys') === '0') return new Map();
  const related = `SELECT json_group_array(DISTINCT s.name)
    FROM main.sqlite_schema AS s, ${BUILT_IN}.pragma_foreign_key_list(s.name, 'main') AS k
    WHERE s.type = 'table' AND ${literal(name)} COLLATE NOCASE IN (s.name, k."table")`;
  const children = JSON.parse(textFrom(connection, related)) as string[];
  return new Map(children.flatMap((child) => violationsIn(connection, child)));
}

function violationsIn(connection: Connection, child: string): [key: string, count: number][] {
  const of = (pragma: string): string => `${BUILT_IN}.pragma_${pragma}(${literal(child)}, 'main')`;
  const counted = `SELECT json_group_array(json_array(lower(key), ifnull(count, 0)))
    FROM (SELECT id, format('%s(%s) to %s', ${literal(child)}, group_concat("from"), "table") AS key
      FROM ${of('foreign_key_list')} GROUP BY id)
    LEFT JOIN (SELECT fkid, count(*) AS count FROM ${of('foreign_key_check')} GROUP BY fkid)
    ON fkid = id`;
  try {
    return JSON.parse(textFrom(connection, counted)) as [string, number][];
  } catch (error) {
    // drizzle-kit drops all indexes before it alters a column, also those that foreign keys need.
    if (messageOf(error).startsWith('foreign key mismatch')) return [];
    throw error;
  }
}
