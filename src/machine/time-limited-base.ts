import { OverBudget } from '../execute/watch.ts';
import { type BaseFile, DamagedPage } from '../pages/base-file.ts';

/**
 * Reads `main.db` on the main thread, with a time limit. During a request, a read that exceeds the
 * limit or finds a damaged page throws `OverBudget`, so that a worker thread takes over.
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

  /** Starts a request whose reads must finish within `ms` milliseconds of the first one. */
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
