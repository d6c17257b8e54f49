/**
 * Slows a writer that another one keeps displacing. On a store without conditional uploads, two
 * copies of a cluster would otherwise restart the log in turns, and neither would upload an entry.
 */

import { RetryPauses } from '../../base/pure/polling.ts';

const PAUSES = { pauseMs: 200, pauseMsMax: 60_000 };

/** A writer that was not displaced for this long has no rival. An upload does not show that. */
const CALM_MS = 2 * PAUSES.pauseMsMax;

/** The recent times at which this node's writer had to read the archive again. */
export class Displacements {
  readonly #pauses = new RetryPauses(PAUSES);
  #lastMs = -Infinity;

  /** Whether the last displacement has closely followed another. */
  get isRepeated(): boolean {
    return this.#pauses.failures > 1;
  }

  /** Counts a displacement, and returns the least pause after it. */
  next(nowMs: number): number {
    if (nowMs - this.#lastMs > CALM_MS) this.reset();
    this.#lastMs = nowMs;
    return this.#pauses.next();
  }

  /** Call it when another node leads. That node's uploads explain the next displacement. */
  reset(): void {
    this.#pauses.reset();
  }
}
