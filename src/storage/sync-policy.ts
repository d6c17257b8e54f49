import { must } from '../base/assert.ts';

/** When to sync inline, blocking the event loop: while the disk is fast, always, or never. */
export type SyncMode = 'adaptive' | 'inline' | 'background';

/** Weight of the newest sync in the average. */
const WEIGHT = 1 / 16;
/** Number of recent sync durations to keep. */
const WINDOW = 100;

/** A flush of at most this many entries indicates low load, when blocking costs little. */
const FEW_ENTRIES = 2;

/** Limits of the adaptive mode. */
export interface SyncLimits {
  /** Sync in the background if the average sync takes longer. Doubled for small flushes. */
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
 * Decides whether the next sync runs inline or in the background. On a fast disk, blocking is
 * cheaper than two thread switches. A slow disk would delay networking and elections (background
 * syncs gain 17 to 40% at 1 ms). The moving average provides hysteresis.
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

  /** Whether a sync of this many entries should run inline. The first does, to measure the disk. */
  isInline(entries: number): boolean {
    if (this.#mode !== 'adaptive') return this.#mode === 'inline';
    if (this.#slow > 0) return false;
    const { syncInlineMaxMs } = this.#limits;
    const limit = entries <= FEW_ENTRIES ? 2 * syncInlineMaxMs : syncInlineMaxMs;
    return this.#averageMs <= limit || this.#sinceProbe >= PROBE_EVERY;
  }

  /** Records the duration of an inline (`onThread`) or background sync. */
  record(ms: number, onThread: boolean): void {
    const worst = this.#limits.syncInlineWorstMs;
    const oldest = must(this.#recent[this.#at], () => `No sync duration in slot ${this.#at}`);
    if (oldest > worst) this.#slow--;
    if (ms > worst) this.#slow++;
    this.#recent[this.#at] = ms;
    this.#at = (this.#at + 1) % WINDOW;
    if (!onThread && this.#mode === 'adaptive') {
      this.#sinceProbe++;
      return;
    }
    this.#sinceProbe = 0;
    this.#averageMs = this.#count === 0 ? ms : this.#averageMs + (ms - this.#averageMs) * WEIGHT;
    this.#count++;
  }
}
