import { must } from '../../base/pure/assert.ts';

/**
 * How the journal syncs. `inline` blocks the event loop, `background` uses another thread, and
 * `adaptive` syncs inline only while the disk is fast.
 */
export type SyncMode = 'adaptive' | 'inline' | 'background';

/** The weight of the newest sync duration in the moving average. */
const WEIGHT = 1 / 16;
/** Number of recent sync durations to keep. */
const WINDOW = 100;

/**
 * If a sync covers at most this many log entries, the load is considered low. Blocking the event
 * loop for such a sync delays little other work.
 */
const FEW_ENTRIES = 2;

/** The sync durations above which the adaptive mode switches from inline to background syncs. */
export interface SyncLimits {
  /**
   * Sync in the background if the average sync takes longer than this. The limit is doubled for a
   * sync that covers very few log entries.
   */
  readonly syncInlineMaxMs: number;
  /** Sync in the background if any of the last hundred syncs took longer than this. */
  readonly syncInlineWorstMs: number;
}

/**
 * After this many background syncs, one runs inline to measure the disk. Background timings are
 * unsuitable, because they include thread switches and event loop delay, which on a busy machine
 * take several times as long as the sync.
 */
const PROBE_EVERY = 32;

/**
 * Decides whether the next sync runs inline, blocking the event loop, or on a background thread.
 *
 * On a fast disk, blocking is cheaper than switching to another thread and back. On a slow disk,
 * blocking would delay networking and elections. When a sync takes 1 ms, background syncs perform
 * 17 to 40% better. The decision uses a moving average, so that it does not flip with every sync.
 */
export class SyncPolicy {
  readonly #mode: SyncMode;
  readonly #limits: SyncLimits;
  readonly #recent = new Float64Array(WINDOW);
  #at = 0;
  #slow = 0;
  #averageMs = 0;
  #count = 0;
  /** Number of background syncs since the last inline sync. */
  #sinceProbe = 0;

  constructor(mode: SyncMode, limits: SyncLimits) {
    this.#mode = mode;
    this.#limits = limits;
  }

  /** Moving average of the sync duration, in milliseconds. */
  get averageMs(): number {
    return this.#averageMs;
  }

  /**
   * Whether a sync that covers this many entries should run inline. In adaptive mode, the very
   * first sync always runs inline, to measure the disk's speed.
   */
  isInline(entries: number): boolean {
    if (this.#mode !== 'adaptive') return this.#mode === 'inline';
    if (this.#slow > 0) return false;
    const { syncInlineMaxMs } = this.#limits;
    const limit = entries <= FEW_ENTRIES ? 2 * syncInlineMaxMs : syncInlineMaxMs;
    return this.#averageMs <= limit || this.#sinceProbe >= PROBE_EVERY;
  }

  /** Records how long a sync took, and whether it ran inline or in the background. */
  record(ms: number, wasInline: boolean): void {
    const worst = this.#limits.syncInlineWorstMs;
    const oldest = must(this.#recent[this.#at], () => `No sync duration in slot ${this.#at}`);
    if (oldest > worst) this.#slow--;
    if (ms > worst) this.#slow++;
    this.#recent[this.#at] = ms;
    this.#at = (this.#at + 1) % WINDOW;
    if (!wasInline && this.#mode === 'adaptive') {
      this.#sinceProbe++;
      return;
    }
    this.#sinceProbe = 0;
    this.#averageMs = this.#count === 0 ? ms : this.#averageMs + (ms - this.#averageMs) * WEIGHT;
    this.#count++;
  }
}
