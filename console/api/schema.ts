import { BUILT_IN } from '../../src/base/pure/built-in.ts';
import { ApiError } from './http.ts';
import { select, textOf } from './sql.ts';

/** A table, view, index or trigger. */
export type SchemaObject = Readonly<Record<'type' | 'name' | 'table' | 'sql', string>>;

const OWN = "s.sql IS NOT NULL AND s.name NOT GLOB 'sqlite_*'";

/** Fetches the tables, views, indexes and triggers, sorted by name. @throws {ApiError} */
export async function fetchSchema(
  db: string,
  signal: AbortSignal,
): Promise<readonly SchemaObject[]> {
  const sql = `SELECT type, name, tbl_name, sql FROM sqlite_schema s WHERE ${OWN} ORDER BY name`;
  const { rows } = await select(db, sql, signal).catch((cause: unknown) => {
    if (!(cause instanceof ApiError) || cause.code !== 'sql') throw cause;
    const hint = 'Reading the schema needs the "query" permission for the whole database.';
    throw new ApiError('sql', `${cause.message}. ${hint}`);
  });
  return rows.map((row) => {
    const [type = '', name = '', table = '', sql = ''] = row.map(textOf);
    return { type, name, table, sql };
  });
}

/**
 * Fetches the column names of each table, for autocompletion in the editor. Views are listed
 * without columns, because inspecting an invalid view would make the whole query fail.
 */
export async function fetchNames(
  db: string,
  signal: AbortSignal,
): Promise<Record<string, string[]>> {
  const sql = `SELECT s.name, iif(s.type = 'view', '[]',
    (SELECT json_group_array(name) FROM ${BUILT_IN}.pragma_table_info(s.name)))
    FROM sqlite_schema s WHERE s.type IN ('table', 'view') AND ${OWN}`;
  const rows = (await select(db, sql, signal)).rows.map((row) => row.map(textOf));
  return Object.fromEntries(
    rows.map(([name = '', columns = '[]']) => [name, JSON.parse(columns) as string[]]),
  );
}
