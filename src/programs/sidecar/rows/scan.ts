// Finds changes that no trigger has logged, such as rows written before the sidecar was installed
// or during a migration. Each row is hashed and compared with the hash stored for its last version.

import type { AppFile } from '../file/app-file.ts';
import { VERSIONS } from '../file/layout.ts';
import { BATCH } from './outbox.ts';
import type { Key } from './row.ts';
import type { Table } from './table.ts';
import { needOf } from './writes.ts';

/**
 * The progress of a table scan. Deleted rows are found and replicated first. Otherwise another node
 * could receive a new row while it still has a deleted row with the same UNIQUE value.
 */
export interface ScanPosition {
  readonly phase: 'deleted' | 'present';
  readonly after: Key | null;
}

/** Where a scan begins. */
export const SCAN_START: ScanPosition = { phase: 'deleted', after: null };

/** The result of scanning one batch. */
export interface Scanned {
  /** The keys of rows that may have changed. Each row is checked again before it is replicated. */
  readonly suspects: readonly Key[];
  /** The number of rows whose primary key is NULL. */
  readonly keyless: number;
  /** Where to continue; null if the scan is complete. */
  readonly next: ScanPosition | null;
}

/**
 * Scans the next batch of a table's rows for changes that no trigger has logged. The caller does
 * not need to hold the database's write lock.
 */
export function scan(file: AppFile, table: Table, { phase, after }: ScanPosition): Scanned {
  const { slot, needsResend } = table.tracked;
  if (phase === 'deleted') {
    const sql = `SELECT key FROM ${VERSIONS} WHERE slot = ? AND key > ? AND deleted <= ?
      ORDER BY key LIMIT ${BATCH.rows}`;
    const keys = file.all<[Key]>(sql, slot, after ?? -Infinity, Number(needsResend)).flat();
    const last = keys[BATCH.rows - 1] ?? null;
    const suspects = keys.filter((key) => table.read(key) === null);
    return {
      suspects,
      keyless: 0,
      next: { phase: last === null ? 'present' : phase, after: last },
    };
  }
  const suspects: Key[] = [];
  let [count, bytes, keyless] = [0, 0, 0];
  for (const cells of table.rowsAfter(after)) {
    const key = table.codec.keyOf(cells);
    if (key === null) {
      keyless++;
      continue;
    }
    if (needOf(table, table.version(key), cells) !== 'nothing') suspects.push(key);
    for (const cell of cells)
      bytes += typeof cell === 'object' || typeof cell === 'string' ? (cell?.length ?? 0) : 8;
    if (++count === BATCH.rows || bytes >= BATCH.bytes)
      return { suspects, keyless, next: { phase, after: key } };
  }
  return { suspects, keyless, next: null };
}
