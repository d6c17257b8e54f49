/**
 * Decides when the pages of an idle file are evicted from the kernel's cache. The kernel does not
 * say which files are clean, so each flush must close every file that has pages there. A file
 * without pages needs no flush: its next store begins with a read, which the mount sees.
 *
 * The program may be reading those pages unseen. So a file is evicted only after its needless
 * flushes have cost more than reading it again would, and each eviction delays the next.
 */

/** How long a file must be idle. The time doubles with each attempt. */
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
    | { readonly kind: 'used' | 'due' | 'evicting' }
    | { readonly kind: 'idle'; readonly sinceMs: number; closes: number } = { kind: 'used' };
  #idleMsMin = IDLE_MS.first;

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  /** The kernel gets or writes back so many bytes of pages. */
  onUsed(bytes: number): void {
    this.#bytes += bytes;
    this.#state = { kind: 'used' };
  }

  /** The flusher has closed the file. Returns whether an eviction is due. */
  onFlushed({ size, nowMs }: Readonly<Record<'size' | 'nowMs', number>>): boolean {
    if (this.#state.kind === 'used') this.#state = { kind: 'idle', sinceMs: nowMs, closes: 0 };
    if (this.#state.kind !== 'idle') return this.#state.kind === 'due';
    const bytes = Math.min(this.#bytes, size);
    const isIdle = nowMs - this.#state.sinceMs >= this.#idleMsMin;
    const isCheap = bytes <= Math.min(this.#state.closes * BYTES_PER_CLOSE, EVICTED_BYTES_MAX);
    this.#state.closes++;
    if (!isIdle || !isCheap) return false;
    this.#state = { kind: 'due' };
    return true;
  }

  /** Returns whether the eviction is still due. The caller must then drop the pages. */
  beginEviction(): boolean {
    if (this.#state.kind !== 'due') return false;
    this.#state = { kind: 'evicting' };
    return true;
  }

  /** Call it after each attempt. An eviction counts only if no page was used during it. */
  endEviction(): void {
    if (this.#state.kind === 'evicting') this.#bytes = 0;
    this.#state = { kind: 'used' };
    this.#idleMsMin = Math.min(2 * this.#idleMsMin, IDLE_MS.max);
  }
}
