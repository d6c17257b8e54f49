// Rows that have a version in this file, but violate a constraint of their table. They wait until a
// newer version fits, or until `resolve` decides about them.

import { ByteWriter } from '../../../base/pure/bytes.ts';
import type { AppFile } from '../file/app-file.ts';
import { WAITING } from '../file/layout.ts';
import type { Cell } from './cell.ts';
import { type Key, readRows, type Row, writeRow } from './row.ts';
import type { Table } from './table.ts';
import { compareVersions, type Version } from './version.ts';

/** Stores a row that does not fit into its table. */
export function setAside(file: AppFile, table: Table, row: Row): void {
  const sql = `REPLACE INTO ${WAITING} VALUES (?, ?, 0, ?)`;
  file.run(sql, table.tracked.slot, row.key, writeRow(new ByteWriter(), row).view());
}

/** Returns the values of a version of a row if it is waiting, and otherwise null. */
export function waitingCells(
  file: AppFile,
  table: Table,
  version: Version & { readonly key: Key },
): Cell[] | null {
  const sql = `SELECT row FROM ${WAITING} WHERE slot = ? AND key = ?`;
  const [row] = file
    .all<[Uint8Array]>(sql, table.tracked.slot, version.key)
    .flat()
    .flatMap(readRows);
  if (row === undefined || row.data === null || compareVersions(row, version) !== 0) return null;
  return table.codec.decode(row.data);
}

/** Saves a table's waiting rows as conflicts: the columns with the ids `lost`, or all if null. */
export function saveWaiting(
  file: AppFile,
  table: Table,
  { lost, reason }: { readonly lost: readonly number[] | null; readonly reason: string },
): void {
  const sql = `SELECT key FROM ${WAITING} WHERE slot = ?`;
  const places = lost?.map((id) => table.ids.indexOf(id)) ?? null;
  for (const [key] of file.all<[Key]>(sql, table.tracked.slot)) {
    const version = table.version(key);
    const cells = version && waitingCells(file, table, { ...version, key });
    if (cells !== null && (places?.some((at) => (cells[at] ?? null) !== null) ?? true))
      table.report(cells, reason, { places });
  }
}

/** Removes a row from the waiting ones. */
export function stopWaiting(file: AppFile, table: Table, key: Key): void {
  file.run(`DELETE FROM ${WAITING} WHERE slot = ? AND key = ?`, table.tracked.slot, key);
}
