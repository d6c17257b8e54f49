/**
 * Decides when the pages of an idle file are evicted from the kernel's cache. The kernel does not
 * say which files are clean, so each flush must close every file that has pages there. A file
 * without pages needs no flush: its next store begins with a read, which the mount sees.
 *
 * The program may be reading those pages unseen. So a file is evicted only after its needless
 * flushes have cost more than reading it again would, and each eviction delays the next.
 */

/** A flush closes a file at most so many times. */
export const FLUSH_ROUNDS_MAX = 8;

/** How long a file must be idle. The time doubles with each eviction. */
const IDLE_MS = { first: 1000, max: 64_000 };

/** Reading so much again costs less than one close. */
const BYTES_PER_CLOSE = 16_384;

/** A program would notice the loss of a larger cache. */
const EVICTED_BYTES_MAX = 67_108_864;

/** What the kernel may have cached of one file. Pages outlast handles. */
export class CachedPages {
  /** An upper bound, because the kernel drops pages without notice. */
  #bytes = 0;
  #state:
    | { readonly kind: 'used' | 'evicting' }
    | { readonly kind: 'idle'; readonly sinceMs: number; closes: number } = { kind: 'used' };
  #idleMsMin = IDLE_MS.first;
  /** For so many more closes, a call that waits for a flush may have a page locked. */
  #lockedCloses = 0;

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  /** The kernel gets or writes back so many bytes of pages. */
  onUsed(bytes: number): void {
    this.#bytes += bytes;
    this.#state = { kind: 'used' };
  }

  /** A `write` waits for the running flush and the next. An eviction would wait for that call. */
  onWriteWaiting(): void {
    this.#lockedCloses = 2 * FLUSH_ROUNDS_MAX;
  }

  /** The flusher opens the file. Returns whether that call must evict the pages. */
  beginFlush({ size, nowMs }: Readonly<Record<'size' | 'nowMs', number>>): boolean {
    if (this.#state.kind !== 'idle') this.#state = { kind: 'idle', sinceMs: nowMs, closes: 0 };
    const bytes = Math.min(this.#bytes, size);
    const isIdle = nowMs - this.#state.sinceMs >= this.#idleMsMin;
    const isCheap = bytes <= Math.min(this.#state.closes * BYTES_PER_CLOSE, EVICTED_BYTES_MAX);
    if (!isIdle || !isCheap || this.#lockedCloses > 0) return false;
    this.#state = { kind: 'evicting' };
    this.#idleMsMin = Math.min(2 * this.#idleMsMin, IDLE_MS.max);
    return true;
  }

  /** The flusher closes the file. An eviction counts only if no page was used during it. */
  endFlush(): void {
    if (this.#lockedCloses > 0) this.#lockedCloses--;
    if (this.#state.kind === 'idle') this.#state.closes++;
    if (this.#state.kind === 'evicting') this.#bytes = 0;
  }
}
