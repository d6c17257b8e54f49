/**
 * A checkpoint can write its WAL over the start of the temporary file, which gets the WAL's name as
 * a hard link. A page that is there already keeps its place, so it takes no further room. All other
 * content lies after the WAL's last frame, where no reader of a WAL looks.
 */

import { pause, type Task } from '../../base/disk/task.ts';
import { must } from '../../base/pure/assert.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { PageIndex } from './page-index.ts';
import type { Slots } from './slots.ts';
import { MOVES_PER_TURN } from './spill-places.ts';

/** Spilled pages of this part of the database's memory are worth the further sync of a loan. */
const LARGE_SHARE = 1 / 4;

/** Frames share blocks of the disk. A write that a power failure tears must not reach the WAL. */
const SPARE_PLACES = 1;

/** The content of a WAL. */
export interface WalContent {
  /** Page 1, and then the other pages. */
  readonly pages: readonly number[];
  /** It must stay pinned until the WAL is written. */
  readonly version: number;
}

/** The use of the temporary file for one WAL. It lasts from `begin` to `end`. */
export class SpillLoan {
  /** The number of the WAL's pages that are in the file. */
  readonly count: number;
  readonly #slots: Slots;
  readonly #index: PageIndex;
  readonly #wal: WalContent;

  /** Use `offer`. */
  constructor(slots: Slots, index: PageIndex, wal: WalContent) {
    this.#slots = slots;
    this.#index = index;
    this.#wal = wal;
    this.count = wal.pages.filter((page) => page > 1 && this.#placeOf(page) !== 0).length;
  }

  /** Returns null if the file has none of the pages, or is still the WAL of another checkpoint. */
  static offer(slots: Slots, index: PageIndex, wal: WalContent): SpillLoan | null {
    if (slots.places.count === 0 || slots.places.isReserved) return null;
    const loan = new SpillLoan(slots, index, wal);
    return loan.count === 0 ? null : loan;
  }

  get path(): string {
    return this.#slots.share.spillPath;
  }

  get isLarge(): boolean {
    const { contents, frames } = this.#slots;
    return this.count >= LARGE_SHARE * Math.min(contents.memorySlots, frames.limit);
  }

  /**
   * Clears the places of the WAL of other content. Returns its pages in the order of its frames.
   *
   * @throws {QuorliteError} `disk`, `disk-full`; call `end` then too
   */
  *begin(clock: Clock): Task<number[]> {
    const { places } = this.#slots;
    const { pages, version } = this.#wal;
    places.reserve(pages.length + SPARE_PLACES);
    const { order, unplaced } = this.#sortPages();
    let moves = 0;
    for (let place = 0; place < order.length; place++) {
      if (order[place] !== 0) continue;
      const page = must(unplaced.next().value, () => `No page is left for frame ${place}`);
      order[place] = page;
      places.vacate(place);
      if (this.#placeOf(page) !== 0) places.move(this.#index.find(page, version), place);
      if (++moves % MOVES_PER_TURN === 0) yield pause(clock);
    }
    return order;
  }

  /** Call it once no crash can leave the file as the WAL of a committed checkpoint. */
  end(): void {
    this.#slots.places.unreserve();
  }

  /** `order` has 0 for each frame that one of the `unplaced` pages must fill. */
  #sortPages(): { order: number[]; unplaced: Iterator<number, undefined> } {
    const { pages } = this.#wal;
    const order: number[] = pages.map((page) => (page === 1 ? 1 : 0));
    const afterWal: number[] = [];
    const inMemory: number[] = [];
    for (const page of pages.slice(1)) {
      const place = this.#placeOf(page);
      if (place === 0) inMemory.push(page);
      else if (place >= order.length) afterWal.push(page);
      else order[place] = page;
    }
    // Each page that leaves a later place makes room for one that is in the way.
    return { order, unplaced: [...afterWal, ...inMemory].values() };
  }

  #placeOf(page: number): number {
    return this.#index.place(this.#index.find(page, this.#wal.version));
  }
}
