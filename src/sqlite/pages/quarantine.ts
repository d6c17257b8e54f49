import type { Readers } from './readers.ts';

/**
 * Before freeing a page's memory, `forceFree` polls until no thread is reading that page. A read
 * normally takes microseconds. If it is still running after this many polls, it is made to fail.
 */
const POLLS_MAX = 1000;

/**
 * Delays the reuse of memory slots, each of which holds an obsolete version of a database page. A
 * reader thread may still be copying from such a slot. The slot is therefore freed only when no
 * reader is in the middle of reading that page.
 */
export class Quarantine {
  readonly #readers: Readers;
  readonly #free: (slot: number) => void;
  readonly #slots: number[] = [];
  /** The page that each slot belonged to. */
  readonly #pages: number[] = [];

  constructor(readers: Readers, free: (slot: number) => void) {
    this.#readers = readers;
    this.#free = free;
  }

  /**
   * Queues a memory slot to be freed once no thread is reading `page`. The slot holds an obsolete
   * version of that page. The caller must first make sure that new reads cannot find the slot.
   */
  add(slot: number, page: number): void {
    this.#slots.push(slot);
    this.#pages.push(page);
  }

  /** Frees the quarantined slots, except those that hold a page that is being read right now. */
  release(): void {
    const count = this.#slots.length;
    if (count === 0) return;
    const lookups = this.#readers.lookups();
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const slot = this.#slots[i] ?? 0;
      const page = this.#pages[i] ?? 0;
      if (lookups.includes(page)) {
        this.#slots[kept] = slot;
        this.#pages[kept++] = page;
      } else this.#free(slot);
    }
    this.#slots.length = kept;
    this.#pages.length = kept;
  }

  /**
   * Frees all quarantined memory slots. Waits briefly for threads that may still be reading from
   * them. If a thread takes too long, its read is made to fail.
   */
  forceFree(): void {
    for (let polls = 1; this.#slots.length > 0; polls++) {
      if (polls % POLLS_MAX === 0) this.#readers.revokeLookups(this.#pages);
      this.release();
    }
  }
}
