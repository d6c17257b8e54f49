import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';

/** The totals of one sink on this node, since the node started. */
export interface SinkTotals {
  /** Messages that the receiver has accepted. */
  readonly sent: number;
  /** Attempts that failed. */
  readonly failed: number;
  /**
   * How many times changes were skipped: a parcel failed on its last attempt, a change was too
   * large, or the history no longer had them.
   */
  readonly lost: number;
  /** Describes the most recent loss; empty if there was none. */
  readonly lastLoss: string;
}

/** Counts and logs what happens to one sink. It outlives the sink's deliveries. */
export class Progress {
  readonly #logger: Logger;
  readonly #names: { readonly database: string; readonly sink: string };
  readonly #totals = { sent: 0, failed: 0, lost: 0, lastLoss: '' };
  /** The number of failures since the last success. */
  failures = 0;
  /** The reason for the last of these failures. */
  error = '';

  constructor(logger: Logger, names: { readonly database: string; readonly sink: string }) {
    this.#logger = logger;
    this.#names = names;
  }

  get totals(): SinkTotals {
    return this.#totals;
  }

  /** Records a step that succeeded, and in which the receiver accepted `messages`. */
  succeed(messages: number): void {
    const { failures } = this;
    if (failures > 0) this.#logger.info?.('A sink works again', { ...this.#names, failures });
    this.#totals.sent += messages;
    this.failures = 0;
    this.error = '';
  }

  /** Records a failed attempt. Of those in a row, the 1st, 2nd, 4th, 8th … are logged. */
  fail(reason: string): void {
    const failures = ++this.failures;
    this.#totals.failed++;
    this.error = reason;
    if (Number.isInteger(Math.log2(failures)))
      this.#logger.warn?.('Cannot send changes to a sink', { ...this.#names, failures, reason });
  }

  lose(reason: string): void {
    this.#totals.lost++;
    this.#totals.lastLoss = reason;
    const { database, sink } = this.#names;
    problemsOf(this.#logger).raise({
      kind: 'sink-loss',
      subject: `${database}/${sink}`,
      message: `The sink ${sink} of the database ${database} has lost changes. ${reason}`,
      fields: { database, sink, reason },
    });
  }
}
