import type { Value } from '../../base/pure/value.ts';
import type { Change, ChangedRow } from '../rows/reader.ts';
import type { Connection } from '../wasm/connection.ts';
import { select } from '../wasm/database.suite.ts';

/** Replays a change on another database, as a subscriber to the change stream would. */
export function apply(connection: Connection, change: Change): void {
  if (change.kind === 'schema') {
    // Skip triggers: their effects are already among the recorded changes.
    if (!change.sql.startsWith('CREATE TRIGGER')) connection.exec(change.sql);
    return;
  }
  const { table, before, after } = change;
  const own = table.columns.flatMap((column, at) => (column.isGenerated ? [] : [{ column, at }]));
  const valuesOf = (row: ChangedRow, of: typeof own): Value[] =>
    of.map(({ at }) => bound(row.values[at] ?? null));
  if (before !== null) {
    const keys = own.filter(({ column }) => column.keyPlace > 0);
    // Without a primary key, find the row by all its columns, as VACUUM may change its rowid.
    const found = keys.length === 0 ? own : keys;
    const where = found.map(({ column }) => `"${column.name}" IS ?`).join(' AND ');
    const sql =
      keys.length === 0
        ? `rowid = (SELECT rowid FROM "${table.name}" WHERE ${where} LIMIT 1)`
        : where;
    select(connection, `DELETE FROM "${table.name}" WHERE ${sql}`, ...valuesOf(before, found));
  }
  if (after === null) return;
  const names = own.map(({ column }) => `"${column.name}"`).join();
  const sql = `INSERT INTO "${table.name}"(${names}) VALUES (${own.map(() => '?').join()})`;
  select(connection, sql, ...valuesOf(after, own));
}

function bound(value: ChangedRow['values'][number]): Value {
  return typeof value === 'number' && Number.isInteger(value) ? BigInt(value) : value;
}
