/**
 * Allocates slots for page contents (`page-contents.ts`). When the memory slots of this database or
 * the frames of all databases run out, the least recently used pages move to the disk, or the
 * `SlotsOwner` evicts them if main.db has the same content. A new page goes to its place in the
 * tail of main.db if that is free, and any other page to the temporary file.
 */

import { FREE_BYTES } from '../../base/disk/free-space.ts';
import { assert } from '../../base/pure/assert.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import { type BaseFile, PAGE_BYTES } from './base-file.ts';
import type { FileTail } from './file-tail.ts';
import { PAGE_COUNT_AT } from './first-page.ts';
import { FIRST_FRAME, FRAME, type FrameHolder, type PageFrames } from './frames.ts';
import { PageContents, pagesClosed, type SharedContents } from './page-contents.ts';
import type { PageIndex } from './page-index.ts';
import { RUN_PAGES, SpillPlaces } from './spill-places.ts';

/** Slot 0 means none. Starting here, all memory slots fit into as many frames. */
const FIRST_SLOT = FIRST_FRAME;

/**
 * Fraction of page memory that is kept free by evicting pages in advance. Evicting a page does not
 * always free its memory at once, because a reader may still be copying the page.
 */
const RESERVE = 1 / 8;

/** Fraction of page memory that may be used only to cache pages which main.db has too. */
const CACHED = 1 / 16;

/** While free memory is low, pages are evicted once per this many allocations. */
const TAKES_PER_EVICTION = 16;

/** Pages for adjacent places of the tail are gathered here, and written with one call. */
const gathered = Buffer.allocUnsafeSlow(RUN_PAGES * PAGE_BYTES);

const integer = Buffer.alloc(4);

/**
 * A file shrinks by at most this many bytes at a time. Truncation blocks the thread,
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
  /** See `FrameHolder.isShared`. */
  isShared(): boolean;
}

/** Where the slots are. */
export interface SlotsOptions {
  readonly frames: PageFrames;
  /** The most that the memory slots take of the frames. */
  readonly memoryBytes: number;
  readonly spillPath: string;
  /** Reads `main.db`, with its tail. */
  readonly base: BaseFile;
  /** Default: all pages that leave the memory go to the temporary file. */
  readonly tail?: FileTail;
  /** The free space of the disk with the temporary file. Default: plenty. */
  readonly freeBytes?: () => number;
}

/** Allocates page-sized storage slots for one database, or for one long transaction. */
export class Slots implements FrameHolder {
  readonly frames: PageFrames;
  readonly share: SharedContents;
  readonly contents: PageContents;
  readonly places: SpillPlaces;
  readonly #index: PageIndex;
  readonly #owner: SlotsOwner;
  readonly #tail: FileTail | undefined;
  readonly #freeBytes: () => number;
  /** Free slots in memory. The most recently freed is reused first. */
  readonly #freeMemory: number[] = [];
  /** Free slots for pages on the disk. */
  readonly #freeSpill: number[] = [];
  /** The first memory slot that has never been used. */
  #memoryEnd: number = FIRST_SLOT;
  /** The first slot after those for pages on the disk. */
  #spillEnd: number;
  /** One "recently used" flag per memory slot, for the clock page replacement algorithm. */
  readonly #recent: Uint8Array;
  #hand: number = FIRST_SLOT;
  /** The next slot to check when looking for pages to evict from memory. */
  #evictionCursor: number;
  readonly #reserve: number;
  #takes = 0;
  #isClosed = false;

  constructor(options: SlotsOptions, index: PageIndex, owner: SlotsOwner) {
    const { frames, memoryBytes, spillPath, freeBytes = (): number => Infinity } = options;
    const memorySlots = Math.floor(memoryBytes / PAGE_BYTES);
    this.frames = frames;
    this.share = { frames: frames.share, memorySlots, spillPath };
    this.contents = new PageContents(this.share, index, options.base);
    this.contents.spill.remove();
    this.places = new SpillPlaces(this.contents, index);
    this.#index = index;
    this.#owner = owner;
    this.#tail = options.tail;
    this.#freeBytes = freeBytes;
    this.#spillEnd = memorySlots;
    this.#evictionCursor = memorySlots;
    this.#recent = new Uint8Array(memorySlots);
    this.#reserve = Math.ceil(memorySlots * RESERVE);
    frames.holders.add(this);
  }

  /** The memory of all frames. `take` may replace it. */
  get bytes(): Buffer {
    return this.frames.share.bytes;
  }

  get isShared(): boolean {
    return this.#owner.isShared();
  }

  /** Number of free slots in memory. */
  get freeMemory(): number {
    return this.#freeMemory.length + this.contents.memorySlots - this.#memoryEnd;
  }

  /** Number of pages in the temporary file and in the tail. */
  get spilled(): number {
    return this.#spillEnd - this.contents.memorySlots - this.#freeSpill.length;
  }

  /** An upper bound for iterating over slots: every slot in use has a lower number. */
  get end(): number {
    return this.#spillEnd;
  }

  /** Allocates a memory slot for a version of `page`. */
  take(page: number): number {
    if (this.#isClosed) throw pagesClosed();
    // Prefer the memory of a saved page to memory that was never used, and so takes no space yet.
    if (this.#freeMemory.length === 0 && this.#memoryEnd > this.contents.memorySlots * CACHED)
      this.#evictSaved(TAKES_PER_EVICTION, true);
    const free = this.freeMemory;
    if (free === 0 || (free < this.#reserve && this.#takes++ % TAKES_PER_EVICTION === 0)) {
      this.#refillReserve();
    }
    if (this.freeMemory === 0) this.#owner.forceFree();
    assert(this.freeMemory > 0, () => 'Cannot free memory for another page');
    const frame = this.frames.take();
    const slot = this.#freeMemory.pop() ?? this.#memoryEnd++;
    this.#index.setPage(slot, page);
    this.#index.setFrame(slot, frame);
    this.#recent[slot] = 1;
    return slot;
  }

  /** Frees a slot. No reader may still be using it. */
  free(slot: number): void {
    this.#index.setPage(slot, 0);
    this.#freeFrame(slot);
    if (this.isMemory(slot)) this.#freeMemory.push(slot);
    else {
      this.#leaveDisk(slot);
      this.#freeSpill.push(slot);
    }
    if (this.#freeSpill.length > 0 && this.spilled === 0) {
      this.#freeSpill.length = 0;
      this.#spillEnd = this.contents.memorySlots;
    }
  }

  /** Truncates up to `TRIM_BYTES` of unused space from each file. False if they have none. */
  trim(): boolean {
    const isTailCut = this.#tail?.trim(TRIM_BYTES) === true;
    return this.places.trim(TRIM_BYTES) || isTailCut;
  }

  /** Moves the page in that place of the tail to the temporary file, unless its slot is `kept`. */
  vacateTail(page: number, kept: number): void {
    const slot = this.#tail?.ownerOf(page) ?? 0;
    if (slot === 0 || slot === kept) return;
    this.places.own(this.places.write([slot]).firstPlace, slot);
    this.#tail?.release(page, slot);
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

  /** Reads the page count from the header of page 1, which is stored in `slot`. */
  pageCountIn(slot: number): number {
    this.contents.read(slot * PAGE_BYTES + PAGE_COUNT_AT, integer.length, integer, 0);
    return integer.readUInt32BE();
  }

  isMemory(slot: number): boolean {
    return slot < this.contents.memorySlots;
  }

  /** Returns where a memory slot begins in `bytes`, and notes its use. */
  offsetOf(slot: number): number {
    if (this.#isClosed) throw pagesClosed();
    this.#recent[slot] = 1;
    return this.#index.frame(slot) * PAGE_BYTES;
  }

  /** Returns a frame with the content of `slot`: its own, or else `scratch`, read from disk. */
  load(slot: number, scratch: number): number {
    if (this.isMemory(slot)) return this.offsetOf(slot) / PAGE_BYTES;
    this.contents.read(slot * PAGE_BYTES, PAGE_BYTES, this.bytes, scratch * PAGE_BYTES);
    return scratch;
  }

  shed(count: number): void {
    const missing = this.#evictSaved(count, true);
    if (missing === 0) return;
    // The sweep also counts the one page that may not move.
    const victims = this.#sweep(missing + 1, { rounds: 1 });
    // The last space is for the journal, and for the checkpoint that frees the temporary file.
    const hasRoom = victims.length > 0 && this.#freeBytes() >= FREE_BYTES.growth;
    this.#spillAll(hasRoom ? victims : []);
  }

  dropSaved(): void {
    this.#evictSaved(this.#memoryEnd, true);
  }

  relocate(move: (frame: number) => number): void {
    for (let slot = FIRST_SLOT; slot < this.#memoryEnd; slot++) {
      const frame = this.#index.frame(slot);
      if (frame !== FRAME.zeros) this.#index.setFrame(slot, move(frame));
    }
  }

  /** Gives back all frames, and the space on the disk. No reader may still trust a page. */
  close(): void {
    this.#isClosed = true;
    this.frames.holders.delete(this);
    for (let slot = FIRST_SLOT; slot < this.#memoryEnd; slot++) this.#freeFrame(slot);
    for (let slot = this.contents.memorySlots; slot < this.#spillEnd; slot++) this.#leaveDisk(slot);
    this.contents.spill.remove();
    try {
      this.#tail?.trim(Infinity);
    } catch (error) {
      // The disk may be the reason for closing. The next opening cuts the tail.
      if (!(error instanceof QuorliteError)) throw error;
    }
  }

  #leaveDisk(slot: number): void {
    const page = this.#index.tailPage(slot);
    if (page === 0) return this.places.release(slot);
    this.#index.setPlace(slot, 0);
    this.#tail?.release(page, slot);
  }

  #freeFrame(slot: number): void {
    const frame = this.#index.frame(slot);
    if (!this.isMemory(slot) || frame === FRAME.zeros) return;
    this.#index.setFrame(slot, FRAME.zeros);
    this.frames.free(frame);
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
    this.#owner.reclaim();
    const missing = this.#evictSaved(this.#reserve - this.freeMemory, false);
    this.#spillAll(this.#sweep(missing, { rounds: 2 }));
  }

  /** Evicts or returns up to `count` slots. A round skips those used lately, and clears that. */
  #sweep(count: number, { rounds }: { readonly rounds: number }): number[] {
    const victims = new Set<number>();
    let missing = count;
    for (let step = 0; step < rounds * (this.#memoryEnd - FIRST_SLOT) && missing > 0; step++) {
      const slot = this.#hand;
      this.#hand = slot + 1 < this.#memoryEnd ? slot + 1 : FIRST_SLOT;
      if (this.#recent[slot] === 1) this.#recent[slot] = 0;
      else if (this.#index.page(slot) !== 0 && !victims.has(slot)) {
        if (!this.#owner.evict(slot) && this.#owner.maySpill(slot)) victims.add(slot);
        missing--;
      }
    }
    return [...victims];
  }

  #spillAll(victims: readonly number[]): void {
    // Pages are mostly read back in ascending order.
    const sorted = [...victims].sort((a, b) => this.pageIn(a) - this.pageIn(b));
    const rest = this.#tail === undefined ? sorted : this.#spillNewPages(this.#tail, sorted);
    while (rest.length > 0) this.#spill(rest.splice(0, this.places.runPages));
    this.#owner.reclaim();
  }

  /** Moves the pages that it takes to the tail. Returns the other slots of `sorted`. */
  #spillNewPages(tail: FileTail, sorted: readonly number[]): number[] {
    const rest: number[] = [];
    let run: number[] = [];
    let nextPage = 0;
    const endRun = (): void => {
      if (run.length > 0 && !this.#spillRun(tail, run)) rest.push(...run);
      run = [];
    };
    for (const slot of sorted) {
      const page = this.pageIn(slot);
      if (page !== nextPage || run.length === RUN_PAGES) endRun();
      const isAccepted = tail.accepts(page);
      if (isAccepted) run.push(slot);
      else rest.push(slot);
      nextPage = isAccepted ? page + 1 : 0;
    }
    endRun();
    return rest;
  }

  /** Moves adjacent pages to the tail. On a full disk, only the temporary file may have gaps. */
  #spillRun(tail: FileTail, slots: readonly number[]): boolean {
    const firstPage = this.pageIn(Number(slots[0]));
    try {
      tail.write(firstPage, this.#gather(slots));
    } catch (error) {
      if (hasCode(error, 'disk-full')) return false;
      throw error;
    }
    slots.forEach((from, at) => {
      const page = firstPage + at;
      const to = this.#takeDiskSlot(page);
      this.#index.setSum(to, tail.own(page, to));
      this.#index.setTailPage(to, page);
      this.#owner.onSpilled({ from, to });
    });
    return true;
  }

  /** Moves pages to adjacent places of the temporary file. */
  #spill(slots: readonly number[]): void {
    const { firstPlace, sums } = this.places.write(slots);
    sums.forEach((sum, at) => {
      const from = Number(slots[at]);
      const to = this.#takeDiskSlot(this.pageIn(from));
      this.#index.setSum(to, sum);
      this.places.own(firstPlace + at, to);
      this.#owner.onSpilled({ from, to });
    });
  }

  #takeDiskSlot(page: number): number {
    const slot = this.#freeSpill.pop() ?? this.#spillEnd++;
    this.#index.setPage(slot, page);
    return slot;
  }

  /** Returns the contents of `slots`, which are valid until the next call. */
  #gather(slots: readonly number[]): Buffer {
    slots.forEach((slot, at) =>
      this.contents.read(slot * PAGE_BYTES, PAGE_BYTES, gathered, at * PAGE_BYTES),
    );
    return gathered.subarray(0, slots.length * PAGE_BYTES);
  }
}
