/**
 * What `quorlite app` and the application's version promise.
 *
 * - An older version never starts after a newer one, unless the operator has allowed that between
 *   the two.
 * - After a stop has returned, no instance starts in a later tenure until the operator starts one.
 *
 * An order with an unknown outcome may take effect until a later one is known to be stored.
 */

import type { OrderRequest } from '../../../src/application/supervisor/next-orders.ts';

/** The start of a command. Its node decided on it at `decidedAt`, before it claimed the tenure. */
export interface CommandStart {
  readonly tenure: number;
  /** 0 for a node that states none. */
  readonly version: number;
  readonly decidedAt: number;
  readonly startedAt: number;
}

/** What the operator was told. An order that was `stored` has not had its result. */
export type OrderAnswer = 'done' | 'stored' | 'refused' | 'unknown';

interface GivenOrder extends OrderRequest {
  readonly from: number;
  until: number;
}

/** The history of one operator, who gives one order at a time. */
export class LifecycleModel {
  readonly #starts: CommandStart[] = [];
  readonly #orders: GivenOrder[] = [];
  /** No command may start in this tenure or a later one. */
  #stoppedFrom = Infinity;

  begin(request: OrderRequest, now: number): void {
    this.#orders.push({ ...request, from: now, until: Infinity });
    if (request.kind === 'start') this.#stoppedFrom = Infinity;
  }

  /** Ends the latest order. `tenure` is the newest that its node knows. */
  end(
    answer: OrderAnswer,
    { now, tenure }: { readonly now: number; readonly tenure: number },
  ): void {
    const order = this.#orders.at(-1) as GivenOrder;
    if (answer === 'refused') this.#orders.pop();
    if (answer === 'refused' || answer === 'unknown') return;
    // The other orders store nothing if all is as they ask.
    const isStored = order.kind === 'restart' || (order.kind === 'move' && order.node === null);
    for (const one of isStored ? this.#orders : [order]) one.until = Math.min(one.until, now);
    const mayStart = this.#orders.some(({ kind, until }) => kind === 'start' && until > now);
    if (order.kind === 'stop' && answer === 'done' && !mayStart)
      this.#stoppedFrom = Math.min(this.#stoppedFrom, tenure + 1);
  }

  /** Notes a start, and returns what is wrong with it, or null. */
  start(start: CommandStart): string | null {
    if (start.tenure >= this.#stoppedFrom) return `copy ${start.tenure} has started after a stop`;
    for (const other of this.#starts) {
      const [first, second] = other.tenure < start.tenure ? [other, start] : [start, other];
      const isAllowed = this.#orders.some(
        ({ allowsOlder, from, until }) =>
          allowsOlder && from <= second.startedAt && until >= first.decidedAt,
      );
      const { tenure, version } = second;
      if (version < first.version && !isAllowed)
        return `copy ${tenure} has version ${version}, after version ${first.version}`;
    }
    this.#starts.push(start);
    return null;
  }
}
