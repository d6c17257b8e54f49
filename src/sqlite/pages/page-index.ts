/**
 * An index of the versions of each database page, in shared memory. Only one thread changes the
 * index. Any thread can read it without locks.
 *
 * Each page version is stored in a numbered *slot*; see `slots.ts`. The versions of a page form a
 * linked list, newest first. The lists are kept in two buffers that grow on demand. The buffer
 * `heads` holds the first slot of each page's list, or 0. The buffer `records` holds one record per
 * slot, which points to the slot of the next older version.
 *
 * Two rules make reading without locks safe. A record is fully written before `Atomics.store` adds
 * it to a list. A record that is removed from its list keeps its content until no reader can be
 * using it (`quarantine.ts`).
 */

import { assert } from '../../base/pure/assert.ts';

/** Limits a database to 64 GiB. */
export const PAGES_MAX: number = 2 ** 24;

/** Maximum number of stored page versions (128 GiB), whether in memory or spilled to disk. */
const SLOTS_MAX = 2 ** 25;

/**
 * Size of the record that describes one stored version of a page. Its fields are:
 * - double: the version number
 * - double: a database version that is in use and still needs this page content
 * - int32: the slot (storage location) of the page's next older version
 * - int32: the page number
 * - int32: the flags `SAVED` and `IN_TAIL`, and above them the page number in the tail
 *   (`file-tail.ts`) or the place in the temporary file (`spill-places.ts`), if it is on the disk
 * - int32: the frame that holds the content, or its checksum if that is on the disk
 */
const RECORD_BYTES = 32;
const DOUBLES = RECORD_BYTES / 8;
const INTEGERS = RECORD_BYTES / 4;
const RETAINING_PIN = 1;
const OLDER = 4;
const PAGE = 5;
const STORED = 6;
const FRAME = 7;

/** The page content is also in the database file. */
const SAVED = 1;
/** The content is in the tail of that file. */
const IN_TAIL = 2;
const FLAG_BITS = 2;

/** The shared buffers of a page index, which can be posted to other threads. */
export interface SharedIndex {
  readonly heads: SharedArrayBuffer;
  readonly records: SharedArrayBuffer;
}

/** Creates the buffers of an empty index. They grow on demand. */
export function makeIndex(): SharedIndex {
  return {
    heads: new SharedArrayBuffer(4096, { maxByteLength: 4 * (PAGES_MAX + 1) }),
    records: new SharedArrayBuffer(4096, { maxByteLength: RECORD_BYTES * SLOTS_MAX }),
  };
}

/** Finds page versions on any thread. Only the thread that created the index may change it. */
export class PageIndex {
  readonly share: SharedIndex;
  #heads: Int32Array<SharedArrayBuffer>;
  #doubles: Float64Array<SharedArrayBuffer>;
  #integers: Int32Array<SharedArrayBuffer>;

  constructor(share: SharedIndex) {
    this.share = share;
    this.#heads = new Int32Array(share.heads, 0, 0);
    this.#doubles = new Float64Array(share.records, 0, 0);
    this.#integers = new Int32Array(share.records, 0, 0);
  }

  /** Returns the slot that holds `page` as of database version `version`, or 0 if there is none. */
  find(page: number, version: number): number {
    let slot = this.head(page);
    while (slot !== 0 && this.version(slot) > version) slot = this.older(slot);
    return slot;
  }

  /** Returns the slot of the newest version of `page`, or 0 if there is none. */
  head(page: number): number {
    if (page >= this.#heads.length) {
      if (4 * page >= this.share.heads.byteLength) return 0;
      this.#refresh();
    }
    return Atomics.load(this.#heads, page);
  }

  version(slot: number): number {
    if (slot * DOUBLES >= this.#doubles.length) this.#refresh();
    return this.#doubles[slot * DOUBLES] ?? 0;
  }

  /** The slot of the next older version of the same page; 0 if there is none. */
  older(slot: number): number {
    return Atomics.load(this.#integers, slot * INTEGERS + OLDER);
  }

  /** The frame of a memory slot that `find` has returned, or 0 if the slot is free by now. */
  frame(slot: number): number {
    return this.#integers[slot * INTEGERS + FRAME] ?? 0;
  }

  /** The page whose place in the tail of `main.db` has the content of `slot`, or 0. */
  tailPage(slot: number): number {
    const stored = Atomics.load(this.#integers, slot * INTEGERS + STORED);
    return (stored & IN_TAIL) === 0 ? 0 : stored >>> FLAG_BITS;
  }

  /** The place of the temporary file that has the content of `slot`, or 0. */
  place(slot: number): number {
    const stored = Atomics.load(this.#integers, slot * INTEGERS + STORED);
    return (stored & IN_TAIL) === 0 ? stored >>> FLAG_BITS : 0;
  }

  /** The checksum of a slot that is not in memory. */
  sum(slot: number): number {
    return this.frame(slot) >>> 0;
  }

  // Only the thread that created the index may use the members below.

  setSum(slot: number, sum: number): void {
    this.setFrame(slot, sum);
  }

  setTailPage(slot: number, page: number): void {
    this.#setStored(slot, (page << FLAG_BITS) | IN_TAIL);
  }

  /** Replaces the slot's page in the tail, if it has one. */
  setPlace(slot: number, place: number): void {
    this.#setStored(slot, place << FLAG_BITS);
  }

  /** Call it after `setPage`. */
  setFrame(slot: number, frame: number): void {
    this.#integers[slot * INTEGERS + FRAME] = frame;
  }

  /** Returns the number of the page stored in `slot`, or 0 if the slot is unused. */
  page(slot: number): number {
    return this.#integers[slot * INTEGERS + PAGE] ?? 0;
  }

  setPage(slot: number, page: number): void {
    if (slot * DOUBLES >= this.#doubles.length) {
      grow(this.share.records, (slot + 1) * RECORD_BYTES);
      this.#refresh();
    }
    this.#integers[slot * INTEGERS + PAGE] = page;
  }

  /** Whether the page version in `slot` is also stored in main.db. */
  isSaved(slot: number): boolean {
    return ((this.#integers[slot * INTEGERS + STORED] ?? 0) & SAVED) !== 0;
  }

  setSaved(slot: number, saved: boolean): void {
    const at = slot * INTEGERS + STORED;
    this.#integers[at] = ((this.#integers[at] ?? 0) & ~SAVED) | (saved ? SAVED : 0);
  }

  /**
   * Old page content is kept while an older version of the database is still in use. Returns the
   * database version for which `slot` is being kept, or -1 if none is recorded.
   */
  retainingPin(slot: number): number {
    return this.#doubles[slot * DOUBLES + RETAINING_PIN] ?? 0;
  }

  setRetainingPin(slot: number, version: number): void {
    this.#doubles[slot * DOUBLES + RETAINING_PIN] = version;
  }

  /** Makes room for the lists up to `page`. Beyond them, a lookup is slower. */
  reserve(page: number): void {
    if (page < this.#heads.length) return;
    if (4 * page >= this.share.heads.byteLength) grow(this.share.heads, (page + 1) * 4);
    this.#refresh();
  }

  /** Makes the content of `slot` the newest version of its page. */
  link(slot: number, version: number): void {
    const page = this.page(slot);
    this.reserve(page);
    this.#describe(slot, version, this.head(page));
    Atomics.store(this.#heads, page, slot);
  }

  /** Adds `slot` as the oldest version of its page, with the version number 0. */
  linkOldest(slot: number): void {
    const head = this.head(this.page(slot));
    if (head === 0) {
      this.link(slot, 0);
      return;
    }
    this.#describe(slot, 0, 0);
    let last = head;
    for (let older = head; older !== 0; older = this.older(older)) last = older;
    Atomics.store(this.#integers, last * INTEGERS + OLDER, slot);
  }

  /** Removes `slot` from its page's version list. Readers may still be using it. */
  unlink(slot: number): void {
    this.#redirect(slot, this.older(slot));
  }

  /** Replaces `slot` with the slot `by` in its page's version list. */
  replace(slot: number, by: number): void {
    this.#describe(by, this.version(slot), this.older(slot));
    this.setRetainingPin(by, this.retainingPin(slot));
    this.setSaved(by, this.isSaved(slot));
    this.#redirect(slot, by);
  }

  #setStored(slot: number, where: number): void {
    const stored = where | (this.isSaved(slot) ? SAVED : 0);
    Atomics.store(this.#integers, slot * INTEGERS + STORED, stored);
  }

  #describe(slot: number, version: number, older: number): void {
    this.#doubles[slot * DOUBLES] = version;
    Atomics.store(this.#integers, slot * INTEGERS + OLDER, older);
    this.setRetainingPin(slot, -1);
    this.setSaved(slot, false);
  }

  /** Changes the link that points to `slot` so that it points to `to`. */
  #redirect(slot: number, to: number): void {
    const page = this.page(slot);
    let newer = this.head(page);
    if (newer === slot) {
      Atomics.store(this.#heads, page, to);
      return;
    }
    for (let next = this.older(newer); next !== slot; next = this.older(newer)) {
      assert(next !== 0, () => `Slot ${slot} is missing from the version list of page ${page}`);
      newer = next;
    }
    Atomics.store(this.#integers, newer * INTEGERS + OLDER, to);
  }

  #refresh(): void {
    const { heads, records } = this.share;
    this.#heads = new Int32Array(heads, 0, heads.byteLength / 4);
    this.#doubles = new Float64Array(records, 0, records.byteLength / 8);
    this.#integers = new Int32Array(records, 0, records.byteLength / 4);
  }
}

function grow(buffer: SharedArrayBuffer, bytes: number): void {
  const wanted = Math.max(bytes, 2 * buffer.byteLength);
  buffer.grow(Math.min(Math.ceil(wanted / 4096) * 4096, buffer.maxByteLength));
}
