/**
 * Allocates slots for page contents (`page-contents.ts`) from a fixed amount of memory. When memory
 * runs out, the `PlacesOwner` moves the least recently used pages to the temporary file, or evicts
 * them if main.db has the same content.
 *
 * Slot 0 is a page of zeros. Slots 1 and 2 are scratch space.
 */

import { assert } from '../base/assert.ts';
import { PAGE_BYTES } from './base-file.ts';
import { PageContents, type SharedContents } from './page-contents.ts';
import type { PageIndex } from './page-index.ts';

/** Reserved slots, which are never allocated. */
export const PLACE = { zeros: 0, old: 1, new: 2 } as const;
const FIRST_PLACE = 3;

/** Fraction of memory that is kept free, because an evicted page may not be reusable at once. */
const RESERVE = 1 / 8;

/** While free memory is below the reserve, eviction runs once per this many allocations. */
const TAKES_PER_LOOK = 16;

/** Maximum bytes truncated from the temporary file at once; a gigabyte takes half a second. */
const TRIM_BYTES = 67_108_864;

/** Callbacks through which the allocator frees memory. */
export interface PlacesOwner {
  /** Frees the slots that are no longer needed. */
  reclaim(): void;
  /** Evicts `place`, a page of memory, if main.db has the same content. */
  evict(place: number): boolean;
  /** Releases the memory slot `place`, moving its content to the temporary file if necessary. */
  vacate(place: number): void;
  /** Called when no memory is left. Frees all released slots, even if readers are using them. */
  insist(): void;
}

/** The places of one database, or of one transaction. */
export class Places {
  readonly contents: PageContents;
  readonly #index: PageIndex;
  readonly #owner: PlacesOwner;
  /** Free slots in memory and in the file. The most recently freed are reused first. */
  readonly #freeMemory: number[] = [];
  readonly #freeSpill: number[] = [];
  /** The first never-used slot in memory, and the first slot past the end of the file. */
  #memoryEnd: number = FIRST_PLACE;
  #spillEnd: number;
  /** Clock algorithm: marks the memory slots that were used since `#hand` last passed them. */
  readonly #recent: Uint8Array;
  #hand: number = FIRST_PLACE;
  /** The next slot to check for a page that can be evicted because main.db has it too. */
  #evicted: number;
  readonly #reserve: number;
  #takes = 0;

  constructor(share: SharedContents, index: PageIndex, owner: PlacesOwner) {
    this.contents = new PageContents(share);
    this.contents.spill.remove();
    this.#index = index;
    this.#owner = owner;
    const { memoryPlaces } = this.contents;
    this.#spillEnd = memoryPlaces;
    this.#evicted = memoryPlaces;
    this.#recent = new Uint8Array(memoryPlaces);
    this.#reserve = Math.ceil(memoryPlaces * RESERVE);
  }

  /** Pages of memory that are free. */
  get freeMemory(): number {
    return this.#freeMemory.length + this.contents.memoryPlaces - this.#memoryEnd;
  }

  /** Pages in the temporary file. */
  get spilled(): number {
    return this.#spillEnd - this.contents.memoryPlaces - this.#freeSpill.length;
  }

  /** Every place from 0 up to but not including this one has a record in the index. */
  get end(): number {
    return this.#spillEnd;
  }

  /** Allocates a memory slot for a version of `page`. */
  take(page: number): number {
    const free = this.freeMemory;
    if (free === 0 || (free < this.#reserve && this.#takes++ % TAKES_PER_LOOK === 0)) {
      this.#makeRoom();
    }
    if (this.freeMemory === 0) this.#owner.insist();
    assert(this.freeMemory > 0, () => 'No page of memory could be made free');
    const place = this.#freeMemory.pop() ?? this.#memoryEnd++;
    this.#index.setPage(place, page);
    this.#recent[place] = 1;
    return place;
  }

  /** Frees a slot. No reader may still be using it. */
  free(place: number): void {
    this.#index.setPage(place, 0);
    if (this.isMemory(place)) this.#freeMemory.push(place);
    else this.#freeSpill.push(place);
    if (this.#freeSpill.length > 0 && this.spilled === 0) {
      this.#freeSpill.length = 0;
      this.#spillEnd = this.contents.memoryPlaces;
    }
  }

  /** Truncates up to `TRIM_BYTES` of unused space from the temporary file. */
  trim(): void {
    const length = (this.#spillEnd - this.contents.memoryPlaces) * PAGE_BYTES;
    this.contents.spill.trim(length, TRIM_BYTES);
  }

  /** Copies a page of memory to the temporary file. Returns its place there. */
  spill(place: number): number {
    const { contents } = this;
    const to = this.#freeSpill.at(-1) ?? this.#spillEnd;
    const position = (to - contents.memoryPlaces) * PAGE_BYTES;
    contents.spill.write(position, PAGE_BYTES, contents.bytes, place * PAGE_BYTES);
    if (this.#freeSpill.pop() === undefined) this.#spillEnd++;
    this.#index.setPage(to, this.#index.page(place));
    return to;
  }

  /** Called after a checkpoint, which makes more pages evictable. */
  onSaved(): void {
    this.#evicted = FIRST_PLACE;
  }

  /** Returns the number of the page stored in `place`. */
  pageIn(place: number): number {
    return this.#index.page(place);
  }

  isMemory(place: number): boolean {
    return place < this.contents.memoryPlaces;
  }

  /** Returns `place` if it is in memory. Otherwise loads it into `passing` and returns that. */
  load(place: number, passing: number): number {
    if (this.isMemory(place)) {
      this.#recent[place] = 1;
      return place;
    }
    const { bytes } = this.contents;
    this.contents.read(place * PAGE_BYTES, PAGE_BYTES, bytes, passing * PAGE_BYTES);
    return passing;
  }

  /**
   * Evicts pages until the reserve is free: first those saved in main.db, then the least recently
   * used.
   */
  #makeRoom(): void {
    const { memoryPlaces } = this.contents;
    this.#owner.reclaim();
    let missing = this.#reserve - this.freeMemory;
    for (; this.#evicted < memoryPlaces && missing > 0; this.#evicted++) {
      if (this.#recent[this.#evicted] === 0 && this.#owner.evict(this.#evicted)) missing--;
    }
    // Two passes, because the first may find every page recently used.
    for (let step = 0; step < 2 * memoryPlaces && missing > 0; step++) {
      const place = this.#hand;
      this.#hand = place + 1 < memoryPlaces ? place + 1 : FIRST_PLACE;
      if (this.#recent[place] === 1) this.#recent[place] = 0;
      else if (this.#index.page(place) !== 0) {
        this.#owner.vacate(place);
        missing--;
      }
    }
    this.#owner.reclaim();
  }
}
