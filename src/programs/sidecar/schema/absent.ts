// Finds the value that a new column has in rows which were written before it existed.

import { BUILT_IN } from '../../../base/pure/built-in.ts';
import { quoted } from '../../../sqlite/text/quote.ts';
import type { AppFile } from '../file/app-file.ts';
import { VERSIONS } from '../file/layout.ts';
import { type Cell, cellColumn, cellToHex } from '../rows/cell.ts';
import { RowCodec } from '../rows/codec.ts';
import { isSameCell } from '../rows/join.ts';
import { keyColumns } from './columns.ts';
import type { Tracked } from './tracked.ts';

/**
 * Returns the column's DEFAULT. A NOT NULL column without one was filled by the migration, as
 * Django does. If that gave all rows one value, returns it. Otherwise returns null.
 */
export function absentValue(file: AppFile, tracked: Tracked, column: string): Cell {
  const select = `SELECT dflt_value, "notnull"
    FROM ${BUILT_IN}.pragma_table_info(?) WHERE name = ?`;
  const [[expression, isRequired] = [null, 0n]] = file.all<[string | null, bigint]>(
    select,
    tracked.object.name,
    column,
  );
  let value: Cell = null;
  file.attempt(() => {
    if (expression !== null)
      value = file.all<[Cell]>(`SELECT ${cellColumn(`(${expression})`)}`)[0]?.[0] ?? null;
    else if (isRequired === 1n) value = commonValue(file, tracked, column);
  });
  return value;
}

/**
 * Rows without a version count only if there are no others: they may be newer than the migration.
 */
function commonValue(file: AppFile, { slot, object, columns }: Tracked, column: string): Cell {
  const from = `FROM ${quoted(object.name)}`;
  const values = file.all<[Cell]>(`SELECT DISTINCT ${cellColumn(quoted(column))} ${from} LIMIT 2`);
  if (values.length < 2) return values[0]?.[0] ?? null;
  const key = keyColumns(columns).map((one) => ({ ...one, absent: cellToHex(null) }));
  const codec = new RowCodec(key);
  const cells = [...key.map(({ name }) => name), column].map((name) => cellColumn(quoted(name)));
  const isKnown = `SELECT 1 FROM ${VERSIONS} WHERE slot = ? AND key = ?`;
  let common: Cell = null;
  for (const row of file.prepare(`SELECT ${cells.join()} ${from}`).iterate() as Iterable<never>) {
    const value = (row as Cell[]).at(-1) ?? null;
    if (isSameCell(value, common) || file.number(isKnown, slot, codec.keyOf(row)) === 0) continue;
    if (common !== null) return null;
    common = value;
  }
  return common;
}
