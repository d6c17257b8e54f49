import type { Readers } from './readers.ts';

/** Number of checks after which `insist` revokes pins. A lookup normally takes microseconds. */
const LOOKS_MAX = 1000;

/**
 * Slots that were removed from the index while a reader may have been copying from them. A slot is
 * freed once no reader is looking up its page, even if transactions are still open.
 */
export class Quarantine {
  readonly #readers: Readers;
  readonly #free: (place: number) => void;
  readonly #places: number[] = [];
  /** The page that each place belonged to. */
  readonly #pages: number[] = [];

  constructor(readers: Readers, free: (place: number) => void) {
    this.#readers = readers;
    this.#free = free;
  }

  /** Adds a slot of `page`. It must already be unlinked, so that new lookups cannot find it. */
  add(place: number, page: number): void {
    this.#places.push(place);
    this.#pages.push(page);
  }

  /** Frees the places that no reader can be looking at. */
  release(): void {
    const count = this.#places.length;
    if (count === 0) return;
    const lookups = this.#readers.lookups();
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const place = this.#places[i] ?? 0;
      const page = this.#pages[i] ?? 0;
      if (lookups.includes(page)) {
        this.#places[kept] = place;
        this.#pages[kept++] = page;
      } else this.#free(place);
    }
    this.#places.length = kept;
    this.#pages.length = kept;
  }

  /** Frees all places. Readers that do not end their lookups in time lose their pins. */
  insist(): void {
    for (let looks = 1; this.#places.length > 0; looks++) {
      if (looks % LOOKS_MAX === 0) this.#readers.expelLookups(this.#pages);
      this.release();
    }
  }
}
