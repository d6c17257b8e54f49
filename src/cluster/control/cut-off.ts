import type { Clock } from '../../base/pure/clock.ts';
import { defaultCutOffMs } from '../../base/pure/silence.ts';

interface CutOffParts {
  readonly clock: Pick<Clock, 'now'>;
  readonly node: { readonly electionTimeoutMs: number };
}

/**
 * Measures how long a holder has been without a majority. The time begins when the holder notices
 * that, so a pause of its process does not count: the others may still be waiting for it.
 */
export class CutOffTimer {
  readonly #clock: CutOffParts['clock'];
  readonly #limitMs: number;
  #lostAt: number | null = null;

  /** With null, the limit follows the election timeout. */
  constructor({ clock, node }: CutOffParts, cutOffMs: number | null) {
    this.#clock = clock;
    this.#limitMs = cutOffMs ?? defaultCutOffMs(node);
  }

  /** Returns whether the holder must stop. Call it regularly. */
  checkExpired(hasContact: boolean): boolean {
    const now = this.#clock.now();
    this.#lostAt = hasContact ? null : (this.#lostAt ?? now);
    return this.#lostAt !== null && now - this.#lostAt >= this.#limitMs;
  }
}
