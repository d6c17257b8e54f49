import { assert } from '../../base/pure/assert.ts';
import { DamagedPage, PAGE_BYTES } from './base-file.ts';
import type { BodyWriter } from './body.ts';
import { FRAME } from './frames.ts';
import { pageOf } from './page-view.ts';
import type { SlotMove, Slots } from './slots.ts';

/**
 * Each page counts as this many extra bytes toward a log entry's size limit. Applying even a tiny
 * change copies a whole page, so an entry with very many pages would be slow to apply.
 */
const PAGE_COST_BYTES = 1024;

/** Read access to the database as it was before the changes in a `Draft`. */
export interface DraftBase {
  /** Copies `length` bytes from file position `offset`. They must all be within one page. */
  read(offset: number, length: number, into: Uint8Array, at: number): void;
  /** Returns the number of the storage slot that caches the page. If none does, returns 0. */
  slotOf(page: number): number;
}

/**
 * Pending changes: the database pages that were written but are not yet part of a log entry.
 * Readers do not see them. Unchanged pages are read from the *base*, the previous database version.
 */
export class Draft {
  /** Current number of pages in the file. */
  pageCount = 0;
  readonly #slots: Slots;
  readonly #base: DraftBase;
  /** Maps each changed page to the slot that holds its content. */
  readonly #changed = new Map<number, number>();
  /**
   * How many of the database's original pages remain after any truncation. Pages with higher
   * numbers are new, and have no previous content.
   */
  #keptPages = 0;
  /** The changed pages that remain to be encoded into a log entry, highest page number first. */
  #unfinished: number[] = [];
  /** The pages that were encoded into the most recent log entry. */
  #finished: number[] = [];
  /**
   * Number of page writes that failed. After a failure the pending changes may be inconsistent,
   * because the writes of SQLite's rollback can fail too.
   */
  #failures = 0;

  constructor(slots: Slots, base: DraftBase) {
    this.#slots = slots;
    this.#base = base;
  }

  /** The number of pages that were written. */
  get size(): number {
    return this.#changed.size;
  }

  /** Discards all pending changes. `pageCount` is the size of the database without them. */
  restart(pageCount: number): void {
    for (const slot of this.#changed.values()) this.#slots.free(slot);
    this.#changed.clear();
    this.#unfinished = [];
    this.#finished = [];
    this.#failures = 0;
    this.#keptPages = pageCount;
    this.pageCount = pageCount;
  }

  /** Copies `length` bytes at `offset` of the file. They must all be within one page. */
  read(offset: number, length: number, into: Uint8Array, at: number): void {
    const page = pageOf(offset);
    const slot = this.#changed.get(page);
    if (slot !== undefined) {
      this.#slots.contents.read(slot * PAGE_BYTES + (offset % PAGE_BYTES), length, into, at);
    } else if (page > this.#keptPages) into.fill(0, at, at + length);
    else this.#base.read(offset, length, into, at);
  }

  /** Writes `page`, copying its content from offset `at` of `from`. */
  write(page: number, from: Buffer, at: number): void {
    this.#failures++;
    const start = this.#slots.offsetOf(this.#slotFor(page));
    from.copy(this.#slots.bytes, start, at, at + PAGE_BYTES);
    this.#failures--;
  }

  /**
   * Makes a writable copy of `page`, or a page of zeros if `isNew`, and returns its byte offset in
   * shared memory. The page must not have a pending change yet.
   */
  edit(page: number, isNew: boolean): number {
    const start = this.#slots.offsetOf(this.#slotFor(page));
    const { bytes } = this.#slots;
    // `fill` is several times slower in shared memory.
    if (isNew) bytes.copy(bytes, start, FRAME.zeros * PAGE_BYTES, (FRAME.zeros + 1) * PAGE_BYTES);
    else this.#base.read((page - 1) * PAGE_BYTES, PAGE_BYTES, bytes, start);
    return start;
  }

  truncate(pageCount: number): void {
    for (const [page, slot] of this.#changed) {
      if (page <= pageCount) continue;
      this.#slots.free(slot);
      this.#changed.delete(page);
    }
    this.#keptPages = Math.min(this.#keptPages, pageCount);
    this.pageCount = pageCount;
  }

  /** Returns the number of the storage slot with the new content of `page`, or 0 if unchanged. */
  slotOf(page: number): number {
    return this.#changed.get(page) ?? 0;
  }

  /** Records that a changed page has moved from memory to the temporary file. */
  onSpilled({ from, to }: SlotMove): void {
    this.#changed.set(this.#slots.pageIn(from), to);
    this.#slots.free(from);
  }

  /**
   * Encodes the pending changes as the body of a log entry. Stops once the encoded size, plus a
   * fixed cost per page, reaches `bytesMax`. The next call continues with the remaining pages.
   * Returns an empty array if no changes are left.
   */
  finish(bytesMax: number): Uint8Array<ArrayBuffer> {
    assert(this.#failures === 0, () => 'Cannot build a log entry after a failed page write');
    assert(
      this.#finished.length === 0,
      () => 'The previous result of seal() was not added to the log',
    );
    if (this.#unfinished.length === 0) {
      this.#fillHoles();
      for (const page of this.#changed.keys()) this.#unfinished.push(page);
      this.#unfinished.sort((a, b) => b - a);
    }
    const { body } = this.#slots.frames;
    try {
      this.#encode(body, bytesMax);
    } catch (error) {
      // All databases share the writer.
      body.take();
      throw error;
    }
    return body.take();
  }

  #encode(body: BodyWriter, bytesMax: number): void {
    const slots = this.#slots;
    while (body.length + this.#finished.length * PAGE_COST_BYTES < bytesMax) {
      const page = this.#unfinished.pop();
      if (page === undefined) break;
      const slot = this.slotOf(page);
      if (body.add(page, this.#loadBase(page), slots.load(slot, FRAME.new))) {
        this.#finished.push(page);
      } else {
        this.#changed.delete(page);
        slots.free(slot);
      }
    }
  }

  /**
   * Calls `take` for each page that the last `finish` call encoded, with the storage slot that
   * holds the page's content. The caller becomes responsible for freeing these slots.
   */
  release(take: (page: number, slot: number) => void): void {
    for (const page of this.#finished) {
      take(page, this.slotOf(page));
      this.#changed.delete(page);
    }
    this.#finished = [];
    if (this.#unfinished.length === 0) this.#keptPages = this.pageCount;
  }

  /**
   * Calls `take` for each changed page, with the storage slot that holds the page's content. The
   * caller becomes responsible for freeing these slots.
   */
  releaseAll(take: (page: number, slot: number) => void): void {
    for (const page of this.#changed.keys()) this.#finished.push(page);
    this.release(take);
  }

  /** Returns a memory slot for the new content of `page`. The slot is not initialized. */
  #slotFor(page: number): number {
    assert(
      this.#unfinished.length + this.#finished.length === 0,
      () => `Page ${page} was written while a log entry was being built`,
    );
    const slots = this.#slots;
    const old = this.slotOf(page);
    if (old !== 0 && slots.isMemory(old)) return old;
    const slot = slots.take(page);
    // Look up the page's previous slot again: to free memory, `take` may have moved pages to disk.
    const moved = this.slotOf(page);
    this.#changed.set(page, slot);
    if (moved !== 0) slots.free(moved);
    this.pageCount = Math.max(this.pageCount, page);
    return slot;
  }

  /**
   * Loads the old content of `page`, so that the log entry can store only the difference. Returns
   * the number of the frame with that content. For a new or damaged page, returns frame 0,
   * which holds zeros.
   *
   * Damage to the old content is not an error, because the new content cannot depend on it. If
   * SQLite had tried to read the damaged page before overwriting it, that read would have failed.
   */
  #loadBase(page: number): number {
    if (page > this.#keptPages) return 0;
    const slot = this.#base.slotOf(page);
    if (slot !== 0) return this.#slots.load(slot, FRAME.old);
    const { bytes } = this.#slots;
    const offset = (page - 1) * PAGE_BYTES;
    try {
      this.#base.read(offset, PAGE_BYTES, bytes, FRAME.old * PAGE_BYTES);
    } catch (error) {
      if (error instanceof DamagedPage) return 0;
      throw error;
    }
    return FRAME.old;
  }

  /**
   * Fills the new pages that SQLite did not write with zeros, so that they have the same content on
   * all nodes. SQLite can skip writing a page that one transaction both allocates and frees.
   */
  #fillHoles(): void {
    for (let page = this.#keptPages + 1; page <= this.pageCount; page++) {
      if (!this.#changed.has(page)) this.edit(page, true);
    }
  }
}
