/**
 * Executes libSQL's `ALTER TABLE … ALTER COLUMN … TO …`. As in libSQL, it changes the text of the
 * schema, and neither checks nor converts the rows. It refuses a change that would corrupt the
 * file. See https://www.sqlite.org/lang_altertable.html#otheralter for editing the schema.
 */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { type ColumnChange, withDefinition } from '../text/alter-column.ts';
import { literal, namesIn, quoted } from '../text/names.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { atomically, startOver, writeSchema } from './edit-schema.ts';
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
 * @throws {SqliteError} if the definition is invalid, or changes how the table is stored
 */
export function alterColumn(connection: Connection, watch: Watch, change: ColumnChange): void {
  atomically(connection, watch, () => replaceDefinition(connection, change));
}

function replaceDefinition(connection: Connection, change: ColumnChange): void {
  const table = literal(change.table);
  const row = `type = 'table' AND name = ${table} COLLATE NOCASE`;
  const before = textFrom(connection, `SELECT sql FROM main.sqlite_schema WHERE ${row}`);
  const [place, column] = JSON.parse(
    textFrom(
      connection,
      `SELECT json_array(cid, name) FROM ${BUILT_IN}.pragma_table_xinfo(${table}, 'main')
      WHERE name = ${literal(change.column)} COLLATE NOCASE`,
    ),
  ) as [number, string];
  const after = withDefinition(before, place, change.definition);

  // Let SQLite check the new definition on a temporary table, before it can damage the schema.
  const layout = layoutOf(connection, table, 'main');
  connection.exec(after.replace(/^CREATE/i, 'CREATE TEMP'));
  const isSame = layoutOf(connection, table, 'temp') === layout;
  startOver(connection);
  if (!isSame || autoincrements(before) !== autoincrements(after))
    throw new SqliteError(
      RESULT.error,
      `Cannot alter the column ${column}: its name, PRIMARY KEY, AUTOINCREMENT, UNIQUE and ` +
        'GENERATED must stay as they are. Rename the column, or rebuild the table',
    );

  writeSchema(
    connection,
    `UPDATE main.sqlite_schema SET sql = ${literal(after)} WHERE ${row};
    UPDATE main.sqlite_schema SET sql = sql WHERE 0 -- so that changes() is 0`,
  );
  connection.exec(standInOf({ ...change, column }));
  // A new collation, type or default can change the keys of an index.
  connection.exec(`REINDEX main.${quoted(change.table)}`);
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
          ${BUILT_IN}.pragma_index_xinfo(l.name, '${schema}') AS x WHERE l.origin <> 'c'))`,
  );
}

function autoincrements(create: string): boolean {
  return [...namesIn(create)].some(
    ({ text, quote }) => quote === '' && /^autoincrement$/i.test(text),
  );
}
