/**
 * The changes of the catalog that choose the active copy of an application. Each checks its own
 * conditions, so it does no harm if it is repeated or delayed.
 */

import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Change } from './ask.ts';
import type { ApplicationOrders } from './records.ts';

const TABLES: readonly Change[] = [
  ['CREATE TABLE IF NOT EXISTS active_copy (term INTEGER NOT NULL, node TEXT) STRICT'],
  ['INSERT INTO active_copy SELECT 0, NULL WHERE NOT EXISTS (SELECT 1 FROM active_copy)'],
  ['CREATE TABLE IF NOT EXISTS fenced (lineage INTEGER PRIMARY KEY) STRICT'],
  [
    `CREATE TABLE IF NOT EXISTS application_orders (revision INTEGER NOT NULL,
      stopped INTEGER NOT NULL, target TEXT, version TEXT) STRICT`,
  ],
  [
    `INSERT INTO application_orders (revision, stopped) SELECT 0, 0
      WHERE NOT EXISTS (SELECT 1 FROM application_orders)`,
  ],
];

/** The orders are still those with the revision ?1 and the version ?2. */
const IS_AS_SEEN = 'revision = ?1 AND version IS ?2';

/** A version that a node wants to start, and the orders that allow it. */
export interface IntendedStart {
  readonly orders: ApplicationOrders;
  readonly version: string | null;
}

/**
 * Begins `term` on `node`, unless another node has the previous term, a later one has begun, or the
 * orders have changed. Each fenced database gets a new header. Returns a row if it has succeeded.
 */
export function claim(term: number, node: NodeId, { orders, version }: IntendedStart): Change[] {
  const values = [BigInt(orders.revision), orders.version, BigInt(term), node];
  const isFree = `term = ?3 - 1 AND ifnull(node, ?4) = ?4
    AND EXISTS (SELECT 1 FROM application_orders WHERE ${IS_AS_SEEN})`;
  const headers = `UPDATE databases SET revision = revision + 1
    WHERE ifnull(generation, id) IN fenced AND EXISTS (SELECT 1 FROM active_copy WHERE ${isFree})`;
  const begin = `UPDATE active_copy SET term = ?3, node = ?4 WHERE ${isFree}`;
  const note = `UPDATE application_orders SET version = ?, target = NULL
    WHERE changes() = 1 RETURNING revision`;
  return [...TABLES, [headers, ...values], [begin, ...values], [note, version]];
}

/** Like `claim`, for a copy that runs beside others. */
export function admit({ orders, version }: IntendedStart): Change[] {
  const note = `UPDATE application_orders SET version = ?3 WHERE ${IS_AS_SEEN} RETURNING revision`;
  return [...TABLES, [note, BigInt(orders.revision), orders.version, version]];
}

/** Stores `next`, unless the orders are no longer `seen`. Returns a row if it has succeeded. */
export function replaceOrders(seen: ApplicationOrders, next: ApplicationOrders): Change[] {
  const update = `UPDATE application_orders SET revision = ?3, stopped = ?4, target = ?5,
    version = ?6 WHERE ${IS_AS_SEEN} RETURNING revision`;
  const values = [BigInt(next.revision), BigInt(next.isStopped), next.target, next.version];
  return [...TABLES, [update, BigInt(seen.revision), seen.version, ...values]];
}

/** Vacates the term that `node` has, unless that is later than `term`. */
export function resign(term: number, node: NodeId): Change[] {
  return [['UPDATE active_copy SET node = NULL WHERE term <= ? AND node = ?', BigInt(term), node]];
}

/** Lets other nodes begin the next term, unless one has begun. */
export function vacate(term: number): Change[] {
  return [['UPDATE active_copy SET node = NULL WHERE term = ?', BigInt(term)]];
}

/** Returns a row with the current `term`. */
export const READ_TERM: readonly Change[] = [...TABLES, ['SELECT term FROM active_copy']];

/** Makes the headers refuse `term`, by a next term that no node has, unless one has begun. */
export function skipTerm(term: number): Change[] {
  const headers = `UPDATE databases SET revision = revision + 1
    WHERE ifnull(generation, id) IN fenced AND (SELECT term FROM active_copy) = ?`;
  const skip = 'UPDATE active_copy SET term = term + 1, node = NULL WHERE term = ?';
  return [headers, skip].map((sql) => [sql, BigInt(term)]);
}

/** Makes the headers of a database, and of all that replace it, name the current term. */
export function fence(lineage: GroupId): Change[] {
  const headers = `UPDATE databases SET revision = revision + 1
    WHERE ifnull(generation, id) = ?1 AND ?1 NOT IN fenced`;
  return [
    [headers, BigInt(lineage)],
    ['INSERT OR IGNORE INTO fenced VALUES (?)', BigInt(lineage)],
  ];
}
