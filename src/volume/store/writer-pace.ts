/**
 * Slows bulk writers down. A commit must wait for all earlier writes, or the volume would not be as
 * at one moment. So their backlog is kept short while other calls wait behind it.
 */

import type { Clock } from '../../base/pure/clock.ts';
import { PIECE_BYTES } from '../core/protocol.ts';
import type { Shipper } from './shipper.ts';

/** The backlog with which a bulk writer may go on. */
const BACKLOG_BYTES_MAX = { alone: 4 * PIECE_BYTES, shared: 0 };

/** A volume counts as shared for this long after a sign of another writer. */
const SHARED_MS = 1000;

/** The pace of the bulk writers on one volume. */
export class WriterPace {
  readonly #shipper: Pick<Shipper<never>, 'shorten'>;
  readonly #clock: Clock;
  #sharedAt = -Infinity;
  #heldWriters = 0;

  constructor(shipper: Pick<Shipper<never>, 'shorten'>, clock: Clock) {
    this.#shipper = shipper;
    this.#clock = clock;
  }

  /** A call or an answer waits. Any but a commit may be the bulk writer's, unless that is held. */
  onWait(until: 'commit' | 'majority'): void {
    if (until === 'commit' || this.#heldWriters > 0) this.#sharedAt = this.#clock.now();
  }

  /** Resolves when a writer may go on. If the volume `isBehind`, that takes all earlier writes. */
  async hold(isBehind: boolean): Promise<void> {
    const isShared = this.#clock.now() - this.#sharedAt < SHARED_MS;
    this.#heldWriters++;
    try {
      await this.#shipper.shorten(BACKLOG_BYTES_MAX[isShared || isBehind ? 'shared' : 'alone']);
    } finally {
      this.#heldWriters--;
    }
  }
}
