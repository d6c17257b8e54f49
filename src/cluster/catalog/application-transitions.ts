/**
 * The changes of the catalog that choose the active instance of an application. Each checks its own
 * conditions, so it does no harm if it is repeated or delayed.
 */

import type { NodeId } from '../../base/pure/ids.ts';
import type { Change } from './ask.ts';
import type { ApplicationOrders } from './records.ts';
import { APPLICATION, beginTenure, TENURE_TABLES } from './tenures.ts';

/** A version that a node wants to start, and the orders that allow it. */
export interface IntendedStart {
  readonly orders: ApplicationOrders;
  readonly version: string | null;
}

/**
 * Begins the tenure after `seen` on `node`, unless another node has that one, a later one has
 * begun, or the orders have changed. Returns a row with the `term` if it has succeeded.
 */
export function claim(seen: number, node: NodeId, { orders, version }: IntendedStart): Change[] {
  const isFree = `EXISTS (SELECT 1 FROM active_copy, application_orders
    WHERE term = ?3 AND ifnull(node, ?2) = ?2 AND ${isAsSeen(4)})`;
  const condition = [isFree, BigInt(seen), BigInt(orders.revision), orders.version] as const;
  const note = `UPDATE application_orders SET version = ?, target = NULL
    WHERE changes() = 1 RETURNING (SELECT term FROM active_copy) AS term`;
  return [...beginTenure({ subject: APPLICATION, node, condition }), [note, version]];
}

/** Like `claim`, for an instance that runs beside others. */
export function admit({ orders, version }: IntendedStart): Change[] {
  const note = `UPDATE application_orders SET version = ?3 WHERE ${isAsSeen(1)} RETURNING revision`;
  return [...TENURE_TABLES, [note, BigInt(orders.revision), orders.version, version]];
}

/** Stores `next`, unless the orders are no longer `seen`. Returns a row if it has succeeded. */
export function replaceOrders(seen: ApplicationOrders, next: ApplicationOrders): Change[] {
  const update = `UPDATE application_orders SET revision = ?3, stopped = ?4, target = ?5,
    version = ?6 WHERE ${isAsSeen(1)} RETURNING revision`;
  const values = [BigInt(next.revision), BigInt(next.isStopped), next.target, next.version];
  return [...TENURE_TABLES, [update, BigInt(seen.revision), seen.version, ...values]];
}

/** The orders still have the revision in the parameter `at`, and the version in the next. */
function isAsSeen(at: number): string {
  return `(revision = ?${at} AND version IS ?${at + 1})`;
}
