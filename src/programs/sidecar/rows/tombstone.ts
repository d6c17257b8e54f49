// A deleted row has no data, so the hash of its version says what kind of deletion it is:
//
// - Below `DELETION`, it only competes by time, and a later update brings the row back. Such are
//   the removal of a row that lost a UNIQUE conflict (the row's hash plus 1), and deletes of
//   release 0.2 (0).
// - From `DELETION`, the application deleted the row. The rest is the hash of the values it saw.
// - From `REPEATED`, the deletion was sent later than it happened, because a node met an update of
//   the row, or a scan found it. The rest is the original time, without the bits for corrections.

import { tickOf, type Version } from './version.ts';

const DELETION = 2 ** 48;
const REPEATED = 2 ** 52;

/**
 * SQL for the deletions that may be pruned by their time. The others have the time of their row.
 */
export const IS_PRUNABLE: string = `(hash = 0 OR hash >= ${DELETION})`;

/** Returns the hash of a deletion. `seen` is the hash of the deleted values, or 0 if unknown. */
export function deletionOf(seen: number): number {
  return DELETION + seen;
}

/** Returns the hash with which a deletion is sent again. */
export function repetitionOf(tombstone: Version): number {
  return REPEATED + reachOf(tombstone);
}

/** Rows that were inserted up to this tick stay deleted, whatever updates follow. -1 for none. */
export function reachOf({ time, hash }: Version): number {
  if (hash >= REPEATED) return hash - REPEATED;
  return hash >= DELETION ? tickOf(time) : -1;
}

/** Whether the node that deleted a row had seen the values of `row`, as far as that is known. */
export function accountsFor({ hash }: Version, row: Version): boolean {
  return hash === 0 || hash === row.hash + 1 || hash === deletionOf(row.hash);
}
