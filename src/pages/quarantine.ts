import type { Readers } from './readers.ts';

/**
 * How often `forceFree` polls for readers to finish their page lookups, before it makes their reads
 * fail. A lookup normally takes microseconds.
 */
const POLLS_MAX = 1000;

/**
 * Slots that were removed from the index while a reader may have been copying from them. A slot is
 * freed once no reader is looking up its page, even if transactions are still open.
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

  /** Adds a slot of `page`. It must already be unlinked, so that new lookups cannot find it. */
  add(slot: number, page: number): void {
    this.#slots.push(slot);
    this.#pages.push(page);
  }

  /** Frees each slot whose page no reader is currently looking up. */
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

  /** Frees all slots. If a reader does not finish its page lookup in time, its read fails. */
  forceFree(): void {
    for (let polls = 1; this.#slots.length > 0; polls++) {
      if (polls % POLLS_MAX === 0) this.#readers.revokeLookups(this.#pages);
      this.release();
    }
  }
}
