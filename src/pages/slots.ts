/**
 * Allocates slots for page contents (`page-contents.ts`) from a fixed amount of memory. When memory
 * runs out, the `SlotsOwner` moves the least recently used pages to the temporary file, or evicts
 * them if main.db has the same content.
 *
 * Slot 0 is a page of zeros. Slots 1 and 2 are scratch space.
 */

import { assert } from '../base/assert.ts';
import { PAGE_BYTES } from './base-file.ts';
import { PageContents, type SharedContents } from './page-contents.ts';
import type { PageIndex } from './page-index.ts';

/** Reserved slots, which are never allocated. */
export const SLOT = { zeros: 0, old: 1, new: 2 } as const;
const FIRST_SLOT = 3;

/** Fraction of memory that is kept free, because an evicted page may not be reusable at once. */
const RESERVE = 1 / 8;

/** While free memory is below the reserve, eviction runs once per this many allocations. */
const TAKES_PER_EVICTION = 16;

/** Maximum bytes truncated from the temporary file at once; a gigabyte takes half a second. */
const TRIM_BYTES = 67_108_864;

/** Callbacks through which the allocator frees memory. */
export interface SlotsOwner {
  /** Frees the slots that are no longer needed. */
  reclaim(): void;
  /** Evicts `slot`, a page of memory, if main.db has the same content. */
  evict(slot: number): boolean;
  /** Releases the memory slot `slot`, moving its content to the temporary file if necessary. */
  vacate(slot: number): void;
  /** Called when no memory is left. Frees all released slots, even if readers are using them. */
  forceFree(): void;
}

/** The slots of one database, or of one transaction. */
export class Slots {
  readonly contents: PageContents;
  readonly #index: PageIndex;
  readonly #owner: SlotsOwner;
  /** Free slots in memory and in the file. The most recently freed are reused first. */
  readonly #freeMemory: number[] = [];
  readonly #freeSpill: number[] = [];
  /** The first never-used slot in memory, and the first slot past the end of the file. */
  #memoryEnd: number = FIRST_SLOT;
  #spillEnd: number;
  /** Clock algorithm: marks the memory slots that were used since `#hand` last passed them. */
  readonly #recent: Uint8Array;
  #hand: number = FIRST_SLOT;
  /** The next slot to check for a page that can be evicted because main.db has it too. */
  #evicted: number;
  readonly #reserve: number;
  #takes = 0;

  constructor(share: SharedContents, index: PageIndex, owner: SlotsOwner) {
    this.contents = new PageContents(share);
    this.contents.spill.remove();
    this.#index = index;
    this.#owner = owner;
    const { memorySlots } = this.contents;
    this.#spillEnd = memorySlots;
    this.#evicted = memorySlots;
    this.#recent = new Uint8Array(memorySlots);
    this.#reserve = Math.ceil(memorySlots * RESERVE);
  }

  /** Pages of memory that are free. */
  get freeMemory(): number {
    return this.#freeMemory.length + this.contents.memorySlots - this.#memoryEnd;
  }

  /** Pages in the temporary file. */
  get spilled(): number {
    return this.#spillEnd - this.contents.memorySlots - this.#freeSpill.length;
  }

  /** Every slot from 0 up to but not including this one has a record in the index. */
  get end(): number {
    return this.#spillEnd;
  }

  /** Allocates a memory slot for a version of `page`. */
  take(page: number): number {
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

  /** Truncates up to `TRIM_BYTES` of unused space from the temporary file. */
  trim(): void {
    const length = (this.#spillEnd - this.contents.memorySlots) * PAGE_BYTES;
    this.contents.spill.trim(length, TRIM_BYTES);
  }

  /** Copies a page of memory to the temporary file. Returns its slot there. */
  spill(slot: number): number {
    const { contents } = this;
    const to = this.#freeSpill.at(-1) ?? this.#spillEnd;
    const position = (to - contents.memorySlots) * PAGE_BYTES;
    contents.spill.write(position, PAGE_BYTES, contents.bytes, slot * PAGE_BYTES);
    if (this.#freeSpill.pop() === undefined) this.#spillEnd++;
    this.#index.setPage(to, this.#index.page(slot));
    return to;
  }

  /** Called after a checkpoint, which makes more pages evictable. */
  onSaved(): void {
    this.#evicted = FIRST_SLOT;
  }

  /** Returns the number of the page stored in `slot`. */
  pageIn(slot: number): number {
    return this.#index.page(slot);
  }

  isMemory(slot: number): boolean {
    return slot < this.contents.memorySlots;
  }

  /** Returns `slot` if it is in memory. Otherwise loads it into `scratch` and returns that. */
  load(slot: number, scratch: number): number {
    if (this.isMemory(slot)) {
      this.#recent[slot] = 1;
      return slot;
    }
    const { bytes } = this.contents;
    this.contents.read(slot * PAGE_BYTES, PAGE_BYTES, bytes, scratch * PAGE_BYTES);
    return scratch;
  }

  /**
   * Evicts pages until the reserve is free: first those saved in main.db, then the least recently
   * used.
   */
  #refillReserve(): void {
    const { memorySlots } = this.contents;
    this.#owner.reclaim();
    let missing = this.#reserve - this.freeMemory;
    for (; this.#evicted < memorySlots && missing > 0; this.#evicted++) {
      if (this.#recent[this.#evicted] === 0 && this.#owner.evict(this.#evicted)) missing--;
    }
    // Two passes, because the first may find every page recently used.
    for (let step = 0; step < 2 * memorySlots && missing > 0; step++) {
      const slot = this.#hand;
      this.#hand = slot + 1 < memorySlots ? slot + 1 : FIRST_SLOT;
      if (this.#recent[slot] === 1) this.#recent[slot] = 0;
      else if (this.#index.page(slot) !== 0) {
        this.#owner.vacate(slot);
        missing--;
      }
    }
    this.#owner.reclaim();
  }
}
