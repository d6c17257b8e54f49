import type { DatabaseSync } from 'node:sqlite';

import { quoted } from '../../src/sqlite/text/quote.ts';

/** The rows of a query, as arrays. */
export function rowsOf(database: DatabaseSync, sql: string): unknown[][] {
  const statement = database.prepare(sql);
  statement.setReturnArrays(true);
  return statement.all() as unknown as unknown[][];
}

/** Returns the application's schema objects, and the rows of all tables with a key. */
export function contentOf(database: DatabaseSync): Record<string, unknown> {
  const objects = `SELECT type, name FROM sqlite_schema
    WHERE name NOT GLOB '__marmot__*' AND name NOT GLOB 'sqlite_*'
    AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')`;
  const entries = rowsOf(database, objects).map(([type, name]) => {
    const table = quoted(String(name));
    const columns = type === 'table' ? rowsOf(database, `PRAGMA table_xinfo(${table})`) : [];
    const isJoin =
      columns.length > 1 && columns.every((column) => String(column[1]).endsWith('_id'));
    if (!isJoin && columns.every((column) => column[5] === 0)) return [name, type];
    const values = columns
      .map(([, column]) => quoted(String(column)))
      .map((one) => `quote(${one}) || hex(${one})`);
    const sql = `SELECT concat_ws(' ', ${values.join()}) FROM ${table} ORDER BY 1`;
    return [name, [columns.join(';'), ...rowsOf(database, sql).flat()]];
  });
  return Object.fromEntries(entries);
}
