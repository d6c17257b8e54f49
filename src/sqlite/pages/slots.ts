/**
 * Allocates slots for page contents (`page-contents.ts`) from a fixed amount of memory. When memory
 * runs out, the least recently used pages move to the temporary file, or the `SlotsOwner` evicts
 * them if main.db has the same content.
 *
 * Slot 0 is a page of zeros. Slots 1 and 2 are scratch space.
 */

import { assert } from '../../base/pure/assert.ts';
import { PAGE_BYTES } from './base-file.ts';
import { PageContents, type SharedContents } from './page-contents.ts';
import type { PageIndex } from './page-index.ts';

/**
 * Slots that are never allocated. `zeros` holds a page of zeros. `old` and `new` are scratch space
 * for comparing two versions of a page.
 */
export const SLOT = { zeros: 0, old: 1, new: 2 } as const;
const FIRST_SLOT = 3;

/**
 * Fraction of page memory that is kept free by evicting pages in advance. Evicting a page does not
 * always free its memory at once, because a reader may still be copying the page.
 */
const RESERVE = 1 / 8;

/** Fraction of page memory that may be used only to cache pages which main.db has too. */
const CACHED = 1 / 16;

/** While free memory is low, pages are evicted once per this many allocations. */
const TAKES_PER_EVICTION = 16;

/** Pages for adjacent slots of the temporary file are gathered here, and written with one call. */
const gathered = Buffer.allocUnsafeSlow(TAKES_PER_EVICTION * PAGE_BYTES);

/**
 * The temporary file shrinks by at most this many bytes at a time. Truncation blocks the thread,
 * for about half a second per gigabyte.
 */
const TRIM_BYTES = 67_108_864;

/** The old and the new slot of a page. */
export interface SlotMove {
  readonly from: number;
  readonly to: number;
}

/** Callbacks through which the allocator frees memory. */
export interface SlotsOwner {
  /** Frees the slots that are no longer needed. */
  reclaim(): void;
  /** Evicts the page in `slot` if main.db has the same content. Returns whether it did. */
  evict(slot: number): boolean;
  /** Whether the page in `slot` may move to the temporary file. */
  maySpill(slot: number): boolean;
  /** Releases the memory slot `from`, whose content is now in the slot `to` of that file. */
  onSpilled(move: SlotMove): void;
  /**
   * Called when no memory is left. Waits until readers have finished with the slots that are due to
   * be freed, and frees those slots. A reader that takes too long has its read aborted.
   */
  forceFree(): void;
}

/** Allocates page-sized storage slots for one database, or for one long transaction. */
export class Slots {
  readonly contents: PageContents;
  readonly #index: PageIndex;
  readonly #owner: SlotsOwner;
  /** Free slots in memory. The most recently freed is reused first. */
  readonly #freeMemory: number[] = [];
  /** Free slots in the temporary file. */
  readonly #freeSpill: number[] = [];
  /** The first memory slot that has never been used. */
  #memoryEnd: number = FIRST_SLOT;
  /** The first slot after the used part of the temporary file. */
  #spillEnd: number;
  /** One "recently used" flag per memory slot, for the clock page replacement algorithm. */
  readonly #recent: Uint8Array;
  #hand: number = FIRST_SLOT;
  /** The next slot to check when looking for pages to evict from memory. */
  #evictionCursor: number;
  readonly #reserve: number;
  #takes = 0;

  constructor(share: SharedContents, index: PageIndex, owner: SlotsOwner) {
    this.contents = new PageContents(share);
    this.contents.spill.remove();
    this.#index = index;
    this.#owner = owner;
    const { memorySlots } = this.contents;
    this.#spillEnd = memorySlots;
    this.#evictionCursor = memorySlots;
    this.#recent = new Uint8Array(memorySlots);
    this.#reserve = Math.ceil(memorySlots * RESERVE);
  }

  /** Number of free slots in memory. */
  get freeMemory(): number {
    return this.#freeMemory.length + this.contents.memorySlots - this.#memoryEnd;
  }

  /** Number of pages in the temporary file. */
  get spilled(): number {
    return this.#spillEnd - this.contents.memorySlots - this.#freeSpill.length;
  }

  /** An upper bound for iterating over slots: every slot in use has a lower number. */
  get end(): number {
    return this.#spillEnd;
  }

  /** Allocates a memory slot for a version of `page`. */
  take(page: number): number {
    // Prefer the memory of a saved page to memory that was never used, and so takes no space yet.
    if (this.#freeMemory.length === 0 && this.#memoryEnd > this.contents.memorySlots * CACHED)
      this.#evictSaved(TAKES_PER_EVICTION, true);
    const free = this.freeMemory;
    if (free === 0 || (free < this.#reserve && this.#takes++ % TAKES_PER_EVICTION === 0)) {
      this.#refillReserve();
    }
    if (this.freeMemory === 0) this.#owner.forceFree();
    assert(this.freeMemory > 0, () => 'Cannot free memory for another page');
    const slot = this.#freeMemory.pop() ?? this.#memoryEnd++;
    this.#index.setPage(slot, page);
    this.#recent[slot] = 1;
    return slot;
  }

  /** Frees a slot. No reader may still be using it. */
  free(slot: number): void {
    this.#index.setPage(slot, 0);
    if (this.isMemory(slot)) this.#freeMemory.push(slot);
    else this.#freeSpill.push(slot);
    if (this.#freeSpill.length > 0 && this.spilled === 0) {
      this.#freeSpill.length = 0;
      this.#spillEnd = this.contents.memorySlots;
    }
  }

  /** Truncates up to `TRIM_BYTES` of unused space from the temporary file. False if it has none. */
  trim(): boolean {
    const length = (this.#spillEnd - this.contents.memorySlots) * PAGE_BYTES;
    return this.contents.spill.trim(length, TRIM_BYTES);
  }

  /**
   * Restarts the search for pages to evict from memory. Call this after a checkpoint, because the
   * pages that the checkpoint wrote to main.db can now be evicted.
   */
  onSaved(): void {
    this.#evictionCursor = FIRST_SLOT;
  }

  /** Returns the number of the page stored in `slot`. */
  pageIn(slot: number): number {
    return this.#index.page(slot);
  }

  isMemory(slot: number): boolean {
    return slot < this.contents.memorySlots;
  }

  /**
   * Returns a memory slot that holds the content of `slot`. This is `slot` itself if it is in
   * memory. Otherwise the content is read from disk into the slot `scratch`, which is returned.
   */
  load(slot: number, scratch: number): number {
    if (this.isMemory(slot)) {
      this.#recent[slot] = 1;
      return slot;
    }
    const { bytes } = this.contents;
    this.contents.read(slot * PAGE_BYTES, PAGE_BYTES, bytes, scratch * PAGE_BYTES);
    return scratch;
  }

  /** Evicts up to `count` pages that main.db has too. Returns how many are still missing. */
  #evictSaved(count: number, evenRecent: boolean): number {
    let missing = count;
    for (; this.#evictionCursor < this.#memoryEnd && missing > 0; this.#evictionCursor++) {
      const slot = this.#evictionCursor;
      if ((evenRecent || this.#recent[slot] === 0) && this.#owner.evict(slot)) missing--;
    }
    if (evenRecent && missing < count) this.#owner.reclaim();
    return missing;
  }

  /**
   * Frees memory slots until `#reserve` of them are free. It first evicts pages that are already
   * saved in the database file, and then moves the least recently used pages to the temporary file.
   */
  #refillReserve(): void {
    const { memorySlots } = this.contents;
    this.#owner.reclaim();
    let missing = this.#evictSaved(this.#reserve - this.freeMemory, false);
    const victims = new Set<number>();
    // Go through the slots up to twice. The first pass skips recently used slots and clears their
    // flags, so that the second pass can free them.
    for (let step = 0; step < 2 * memorySlots && missing > 0; step++) {
      const slot = this.#hand;
      this.#hand = slot + 1 < memorySlots ? slot + 1 : FIRST_SLOT;
      if (this.#recent[slot] === 1) this.#recent[slot] = 0;
      else if (this.#index.page(slot) !== 0 && !victims.has(slot)) {
        if (!this.#owner.evict(slot) && this.#owner.maySpill(slot)) victims.add(slot);
        missing--;
      }
    }
    // Pages are mostly read back in ascending order.
    const rest = [...victims].sort((a, b) => this.pageIn(a) - this.pageIn(b));
    while (rest.length > 0)
      this.#spill(rest.splice(0, this.#freeSpill.length > 0 ? 1 : TAKES_PER_EVICTION));
    this.#owner.reclaim();
  }

  /** Moves one page into a gap of the temporary file, or else several to its end. */
  #spill(slots: readonly number[]): void {
    const { contents } = this;
    const first = this.#freeSpill.at(-1) ?? this.#spillEnd;
    slots.forEach((slot, at) =>
      contents.read(slot * PAGE_BYTES, PAGE_BYTES, gathered, at * PAGE_BYTES),
    );
    const position = (first - contents.memorySlots) * PAGE_BYTES;
    contents.spill.write(position, slots.length * PAGE_BYTES, gathered, 0);
    if (this.#freeSpill.pop() === undefined) this.#spillEnd += slots.length;
    slots.forEach((from, at) => {
      this.#index.setPage(first + at, this.pageIn(from));
      this.#owner.onSpilled({ from, to: first + at });
    });
  }
}
