// Finds changes that no trigger has logged, such as rows written before the sidecar was installed
// or during a migration. Each row is hashed and compared with the hash stored for its last version.

import type { AppFile } from '../file/app-file.ts';
import { VERSIONS, WAITING } from '../file/layout.ts';
import type { Cell } from './cell.ts';
import type { Merge } from './merge.ts';
import { BATCH } from './outbox.ts';
import { type Key, type Row, sizeOf } from './row.ts';
import type { Table } from './table.ts';
import { UNKNOWN_TIME } from './version.ts';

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
    const row = table.rowOf(key, cells, UNKNOWN_TIME);
    if (timeToSend(table, row) !== null) suspects.push(key);
    bytes += sizeOf(row);
    if (++count === BATCH.rows || bytes >= BATCH.bytes)
      return { suspects, keyless, next: { phase, after: key } };
  }
  return { suspects, keyless, next: null };
}

/**
 * Rereads the rows in `keys`, and replicates those that differ from their last recorded version.
 * The caller must first process all changes that the triggers have logged.
 *
 * If a row is missing but no deletion was logged, the operator must confirm the deletion. Without
 * that confirmation, this function stops and returns false.
 */
export function correct(file: AppFile, table: Table, keys: readonly Key[], merge: Merge): boolean {
  const isWaiting = `SELECT 1 FROM ${WAITING} WHERE slot = ? AND key = ?`;
  for (const key of keys) {
    const cells: readonly Cell[] | null = table.read(key);
    if (cells === null && file.number(isWaiting, table.tracked.slot, key) === 1) continue;
    const isMissing = cells === null && table.version(key)?.isDeleted === false;
    if (isMissing && table.tracked.missingRows !== 'confirmed') return false;
    const row = table.rowOf(key, cells, UNKNOWN_TIME);
    const time = timeToSend(table, row);
    if (time !== null) merge.publish(table, { ...row, time });
  }
  return true;
}

/** Returns the timestamp to send a row with; null if the row need not be sent. */
function timeToSend(table: Table, { key, hash, data }: Row): bigint | null {
  const { needsResend, scanFrom } = table.tracked;
  const version = table.version(key);
  if (version === null) return data === null ? null : UNKNOWN_TIME;
  const isSameKind = version.isDeleted === (data === null);
  if (isSameKind && version.hash === hash) return needsResend ? version.time : null;
  if (isSameKind && !needsResend && (data === null || version.revision < scanFrom)) return null;
  return version.time + 1n;
}
