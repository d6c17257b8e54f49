/**
 * The *places* of the temporary file. Place n lies where frame n of a WAL would, so a checkpoint
 * can make the start of the file its WAL (`spill-loan.ts`). Invariants:
 *
 * - A place has one owner, a slot of `slots.ts`. Place 0 is kept for page 1 of a WAL.
 * - A page moves only after its new place is written. Readers notice the move, and read again.
 * - A reserved place gets a page only by `move`, and is never cut off.
 */

import { assert } from '../../base/pure/assert.ts';
import { hasCode } from '../../base/pure/errors.ts';
import { PAGE_BYTES } from './base-file.ts';
import { pageChecksum } from './page-checksum.ts';
import type { PageContents } from './page-contents.ts';
import type { PageIndex } from './page-index.ts';
import { FRAME_BYTES, FRAME_HEADER_BYTES, frameOffset } from './sqlite-wal.ts';

/** The most pages that one call writes. */
export const RUN_PAGES = 16;

/** The most pages that move in one turn of the event loop. */
export const MOVES_PER_TURN = 64;

const FIRST_PLACE = 1;

/** The frames of one write. Their headers stay zeros, which no WAL accepts. */
const run = Buffer.alloc(RUN_PAGES * FRAME_BYTES);

/** Pages that were written to adjacent places. */
export interface WrittenRun {
  readonly firstPlace: number;
  readonly sums: readonly number[];
}

/** Decides where the pages lie in one temporary file, on the thread that writes it. */
export class SpillPlaces {
  readonly #contents: PageContents;
  readonly #index: PageIndex;
  /** The slot that owns each place, or 0. */
  #owners = new Int32Array(0);
  #count = 0;
  /** The first place after the used and the reserved ones. */
  #end = FIRST_PLACE;
  /** The first place that is not reserved. */
  #reservedEnd = FIRST_PLACE;
  /** Places that were released. Some may be owned, reserved or cut off by now. */
  #gaps: number[] = [];
  /** Where `trim` looks for the next gap to fill, or null if it fills none. */
  #packedEnd: number | null = null;

  constructor(contents: PageContents, index: PageIndex) {
    this.#contents = contents;
    this.#index = index;
  }

  /** The number of pages in the file. */
  get count(): number {
    return this.#count;
  }

  get isReserved(): boolean {
    return this.#reservedEnd > FIRST_PLACE;
  }

  /** How many pages the next `write` takes: one for a gap, or several for the end of the file. */
  get runPages(): number {
    return this.#freePlace() < this.#end ? 1 : RUN_PAGES;
  }

  /**
   * Writes the contents of `slots` to free places. Call `own` for each of those next.
   *
   * @throws {QuorliteError} `disk`, `disk-full`
   */
  write(slots: readonly number[]): WrittenRun {
    const firstPlace = this.#freePlace();
    const sums = this.#writeAt(firstPlace, slots).map((page) => pageChecksum(page));
    return { firstPlace, sums };
  }

  /** Gives a written place to `slot`, whose readers then look there. */
  own(place: number, slot: number): void {
    assert(this.#ownerOf(place) === 0, () => `Place ${place} of the temporary file is taken`);
    if (place >= this.#owners.length) {
      const larger = new Int32Array(2 * place);
      larger.set(this.#owners);
      this.#owners = larger;
    }
    this.#owners[place] = slot;
    this.#count++;
    this.#end = Math.max(this.#end, place + 1);
    this.#index.setPlace(slot, place);
  }

  /** Frees the place of `slot`, if it has one. */
  release(slot: number): void {
    const place = this.#index.place(slot);
    if (place === 0) return;
    this.#index.setPlace(slot, 0);
    this.#free(place);
  }

  /** Moves the page of `slot` to a place without an owner. @throws as `write` */
  move(slot: number, to: number): void {
    const from = this.#index.place(slot);
    this.#writeAt(to, [slot]);
    this.own(to, slot);
    this.#free(from);
  }

  /** Moves the page in a reserved place, if any, to an unreserved one. @throws as `write` */
  vacate(place: number): void {
    const slot = this.#ownerOf(place);
    if (slot !== 0) this.move(slot, this.#freePlace());
  }

  /** Reserves the places before `end`, which another descriptor may then write. */
  reserve(end: number): void {
    assert(!this.isReserved, () => 'Two checkpoints use the temporary file');
    this.#reservedEnd = end;
    this.#end = Math.max(this.#end, end);
    this.#packedEnd = null;
    this.#contents.spill.expectLength(frameOffset(end));
  }

  /** Ends the reservation. `trim` then gives back the room of all places without an owner. */
  unreserve(): void {
    this.#reservedEnd = FIRST_PLACE;
    this.#packedEnd = FIRST_PLACE;
    this.#gaps = [];
    for (let place = this.#end - 1; place >= FIRST_PLACE; place--)
      if (this.#ownerOf(place) === 0) this.#gaps.push(place);
  }

  /** Shortens the file by at most `bytesMax`. Returns false if there was nothing to do. */
  trim(bytesMax: number): boolean {
    const isPacking = this.#packedEnd !== null;
    try {
      for (let moves = 0; moves < MOVES_PER_TURN && this.#packedEnd !== null; moves++)
        this.#fillGap(this.#packedEnd);
    } catch (error) {
      // A file system may need room even to overwrite. Later pages then fill the gaps.
      if (!hasCode(error, 'disk-full')) throw error;
      this.#packedEnd = null;
    }
    const length = this.#end === FIRST_PLACE ? 0 : frameOffset(this.#end);
    return this.#contents.spill.trim(length, bytesMax) || isPacking;
  }

  /** Moves the last page to the first gap from `start` on. */
  #fillGap(start: number): void {
    while (this.#end > FIRST_PLACE && this.#ownerOf(this.#end - 1) === 0) this.#end--;
    const gap = this.#owners.subarray(0, this.#end).indexOf(0, start);
    this.#packedEnd = gap === -1 ? null : gap;
    if (gap !== -1) this.move(this.#ownerOf(this.#end - 1), gap);
  }

  #ownerOf(place: number): number {
    return this.#owners[place] ?? 0;
  }

  /** Returns the gap that was released last, or else the end of the file. */
  #freePlace(): number {
    for (let gap = this.#gaps.at(-1); gap !== undefined; gap = this.#gaps.at(-1)) {
      if (gap >= this.#reservedEnd && gap < this.#end && this.#ownerOf(gap) === 0) return gap;
      this.#gaps.pop();
    }
    return this.#end;
  }

  #free(place: number): void {
    this.#owners[place] = 0;
    this.#gaps.push(place);
    this.#count--;
    if (this.#count > 0) return;
    this.#owners = new Int32Array(0);
    this.#gaps = [];
    this.#end = this.#reservedEnd;
  }

  /** Returns the written pages, which are valid until the next call. */
  #writeAt(firstPlace: number, slots: readonly number[]): Buffer[] {
    const pages = slots.map((slot, at) => {
      const page = run.subarray(at * FRAME_BYTES + FRAME_HEADER_BYTES, (at + 1) * FRAME_BYTES);
      this.#contents.read(slot * PAGE_BYTES, PAGE_BYTES, page, 0);
      return page;
    });
    this.#contents.spill.write(frameOffset(firstPlace), slots.length * FRAME_BYTES, run, 0);
    return pages;
  }
}
