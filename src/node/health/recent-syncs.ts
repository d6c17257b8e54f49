import type { Histogram } from '../../base/pure/histogram.ts';

const PERIOD_MS = 60_000;

/** Measures the syncs of each minute, so that one bad moment does not count for ever. */
export class RecentSyncs {
  #start = { at: -Infinity, count: 0, sumMs: 0 };
  #meanMs: number | null = null;

  /** Returns the mean of the last whole period, or null if that had no sync. */
  meanMsAt(now: number, { count, sumMs }: Pick<Histogram, 'count' | 'sumMs'>): number | null {
    const start = this.#start;
    if (now - start.at < PERIOD_MS) return this.#meanMs;
    this.#meanMs = count === start.count ? null : (sumMs - start.sumMs) / (count - start.count);
    this.#start = { at: now, count, sumMs };
    return this.#meanMs;
  }
}
