import type { Clock, Timer } from '../../base/pure/clock.ts';

/** A sync that takes this long is a reason to compare the disk with those of the other nodes. */
export const SLOW_SYNC_MS = 200;

const TICK_MS = 25;

/**
 * Measures background syncs, one at a time, also before they end.
 *
 * It counts the ticks of a timer that find the sync pending. A process that gets no CPU has no
 * ticks, so its stalls do not look like a slow disk, as they would by the clock.
 */
export class SyncTimer {
  /** A replaceable callback for each tick at which the pending sync has become slow. */
  onSlow: () => void = () => {};
  /** How long the pending sync has taken; 0 if there is none. */
  waitedMs = 0;
  readonly #clock: Clock;
  /** A sync is `new` until its first tick. */
  #stage: 'idle' | 'new' | 'waiting' = 'idle';
  #timer: Timer | null = null;
  #tickedAt = 0;
  #lastMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isPending(): boolean {
    return this.#stage !== 'idle';
  }

  begin(): void {
    this.#stage = 'new';
    if (this.#timer === null) this.#tickLater();
  }

  end(): void {
    this.#stage = 'idle';
    this.#lastMs = this.waitedMs;
    this.waitedMs = 0;
  }

  /** Returns the longer of the pending sync and the one before, or 0 after `idleMs` without any. */
  latestMs(idleMs: number): number {
    const isRecent = this.#clock.now() - this.#tickedAt <= idleMs;
    return Math.max(this.waitedMs, isRecent ? this.#lastMs : 0);
  }

  close(): void {
    this.#timer?.cancel();
  }

  #tickLater(): void {
    this.#timer = this.#clock.after(TICK_MS, () => this.#tick());
  }

  #tick(): void {
    this.#timer = null;
    if (this.#stage === 'idle') return;
    const now = this.#clock.now();
    // A late tick counts for more once the sync is known to be slow, so a busy node notices a hang.
    const creditMs = Math.min(now - this.#tickedAt, Math.max(2 * TICK_MS, this.waitedMs / 4));
    if (this.#stage === 'waiting') this.waitedMs += creditMs;
    this.#stage = 'waiting';
    this.#tickedAt = now;
    this.#tickLater();
    if (this.waitedMs >= SLOW_SYNC_MS) this.onSlow();
  }
}
