import { OverBudget } from '../../sqlite/execute/watch.ts';
import { type BaseFile, DamagedPage } from '../../sqlite/pages/base-file.ts';

/**
 * Reads pages of the database file on the main thread, with a time limit per request. A read throws
 * `OverBudget` if the time is up or the page is damaged. The request then moves to a worker thread.
 */
export class TimeLimitedBase implements BaseFile {
  /** Whether a read has thrown `OverBudget` since the last call of `setLimit`. */
  isSpent = false;
  readonly #base: BaseFile;
  readonly #now: () => number;
  #ms = Infinity;
  /** Time of the request's first read. */
  #since: number | null = null;

  constructor(base: BaseFile, now: () => number) {
    this.#base = base;
    this.#now = now;
  }

  get pageCount(): number {
    return this.#base.pageCount;
  }

  /** Sets the time limit for a new request. Timing starts when the request first reads a page. */
  setLimit(ms: number): void {
    this.#ms = ms;
    this.#since = null;
    this.isSpent = false;
  }

  /** Ends the request and removes the time limit. */
  clearLimit(): void {
    this.#ms = Infinity;
  }

  read(page: number, into: Uint8Array, at: number): void {
    if (this.#ms === Infinity) {
      this.#base.read(page, into, at);
      return;
    }
    this.#since ??= this.#now();
    try {
      this.#base.read(page, into, at);
    } catch (error) {
      if (!(error instanceof DamagedPage)) throw error;
      this.isSpent = true;
    }
    if (this.#now() - this.#since > this.#ms) this.isSpent = true;
    if (this.isSpent) throw new OverBudget();
  }
}
