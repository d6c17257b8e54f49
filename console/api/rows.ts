/** Reads and changes the rows of the Data page. */

import { ApiError } from './http.ts';
import { select, textOf, type Value } from './sql.ts';
import { describeSql, rowSql, type Shape, shapeOf, type Version } from './table.ts';

/** A table in a database. */
export interface Table extends Shape {
  readonly db: string;
}

/** A row as it was read. */
export interface Row extends Version {
  readonly values: readonly Value[];
}

/** Fetches the columns and the key of a table. @throws {ApiError} */
export async function fetchTable(db: string, name: string, signal: AbortSignal): Promise<Table> {
  const { rows } = await select(db, describeSql(name), signal);
  if (rows.length === 0) throw new ApiError('sql', `There is no table ${name}.`);
  return {
    db,
    ...shapeOf(
      name,
      rows.map((row) => row.map(textOf)),
    ),
  };
}

/** Runs a query of `pageSql` or `rowSql`. @throws {ApiError} */
export async function fetchRows(
  db: string,
  sql: string,
  signal: AbortSignal,
): Promise<readonly Row[]> {
  return (await select(db, sql, signal)).rows.map((row) => {
    const [key = '', stamp = ''] = row.slice(0, 2).map(textOf);
    return { key, stamp, values: row.slice(2) };
  });
}

/** Fetches a row for its form. @throws {ApiError} also if it no longer exists */
export async function fetchRow(table: Table, key: string, signal: AbortSignal): Promise<Row> {
  // By its collation, a key may also match other rows.
  const row = (await fetchRows(table.db, rowSql(table, key), signal)).find(
    (one) => one.key === key,
  );
  if (row !== undefined) return row;
  throw new ApiError('conflict', 'Somebody else has deleted this row, or changed its key.');
}

/** Runs a write, and returns the number of rows that it changed. @throws {ApiError} */
export async function change({ db }: Table, sql: string, signal: AbortSignal): Promise<number> {
  return (await select(db, sql, signal)).affected_row_count;
}
