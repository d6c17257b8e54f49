import { assert } from '../base/assert.ts';
import { DamagedPage, PAGE_BYTES } from './base-file.ts';
import { BodyWriter } from './body.ts';
import { pageOf } from './page-view.ts';
import { SLOT, type Slots } from './slots.ts';

/** Fixed cost of applying one page, in bytes copied. It limits bodies of many tiny changes. */
const PAGE_COST_BYTES = 1024;

/** The state that a draft changes. */
export interface DraftBase {
  /** Copies part of a page, as `PageView.read` does. */
  read(offset: number, length: number, into: Uint8Array, at: number): void;
  /** Returns the slot that holds the page, or 0 if there is none. */
  slotOf(page: number): number;
}

/**
 * The pages that were changed on top of a base state and are not yet part of a log entry. Readers
 * do not see them.
 */
export class Draft {
  /** Current number of pages in the file. */
  pageCount = 0;
  readonly #slots: Slots;
  readonly #base: DraftBase;
  readonly #body: BodyWriter;
  /** Maps each changed page to the slot that holds its content. */
  readonly #changed = new Map<number, number>();
  /** Pages with higher numbers are new, and are never read from the base. */
  #keptPages = 0;
  /** Pages that `seal` has yet to process (descending), and the pages in its last body. */
  readonly #unsealed: number[] = [];
  readonly #sealed: number[] = [];
  /** Counts failed writes. Even a rollback may have failed, so the draft is then inconsistent. */
  #failures = 0;

  constructor(slots: Slots, base: DraftBase) {
    this.#slots = slots;
    this.#base = base;
    this.#body = new BodyWriter(slots.contents.bytes.buffer as SharedArrayBuffer);
  }

  /** Whether no page was written. */
  get isEmpty(): boolean {
    return this.#changed.size === 0;
  }

  /** Discards all changes and restarts on a base of `pageCount` pages. */
  restart(pageCount: number): void {
    for (const slot of this.#changed.values()) this.#slots.free(slot);
    this.#changed.clear();
    this.#unsealed.length = 0;
    this.#sealed.length = 0;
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
    const { bytes } = this.#slots.contents;
    this.#failures++;
    const slot = this.#slotFor(page);
    from.copy(bytes, slot * PAGE_BYTES, at, at + PAGE_BYTES);
    this.#failures--;
  }

  /**
   * Prepares to change parts of `page`, which was not changed yet. Returns where its content starts
   * in memory, in bytes.
   */
  edit(page: number, isNew: boolean): number {
    const { bytes } = this.#slots.contents;
    const start = this.#slotFor(page) * PAGE_BYTES;
    if (isNew) bytes.fill(0, start, start + PAGE_BYTES);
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

  /** The slot of the content that was written for `page`; 0 if there is none. */
  slotOf(page: number): number {
    return this.#changed.get(page) ?? 0;
  }

  /** Moves a page of this draft from memory to the temporary file. */
  spill(slot: number): void {
    const to = this.#slots.spill(slot);
    this.#changed.set(this.#slots.pageIn(slot), to);
    this.#slots.free(slot);
  }

  /**
   * Encodes the changes as an entry body. Stops adding pages once the cost reaches `bytesMax`; the
   * next call continues with the rest. Returns an empty body if no changes are left.
   */
  seal(bytesMax: number): Uint8Array<ArrayBuffer> {
    assert(this.#failures === 0, () => 'Cannot build a log entry after a failed page write');
    assert(
      this.#sealed.length === 0,
      () => 'The previous result of seal() was not added to the log',
    );
    if (this.#unsealed.length === 0) {
      this.#fillHoles();
      for (const page of this.#changed.keys()) this.#unsealed.push(page);
      this.#unsealed.sort((a, b) => b - a);
    }
    const slots = this.#slots;
    while (this.#body.length + this.#sealed.length * PAGE_COST_BYTES < bytesMax) {
      const page = this.#unsealed.pop();
      if (page === undefined) break;
      const slot = this.slotOf(page);
      if (this.#body.add(page, this.#loadBase(page), slots.load(slot, SLOT.new))) {
        this.#sealed.push(page);
      } else {
        this.#changed.delete(page);
        slots.free(slot);
      }
    }
    return this.#body.take();
  }

  /** Passes each page encoded by the last `seal` to the callback, which then owns its slot. */
  release(take: (page: number, slot: number) => void): void {
    for (const page of this.#sealed) {
      take(page, this.slotOf(page));
      this.#changed.delete(page);
    }
    this.#sealed.length = 0;
    if (this.#unsealed.length === 0) this.#keptPages = this.pageCount;
  }

  /** Passes every changed page to `take`, which then owns its slot. */
  releaseAll(take: (page: number, slot: number) => void): void {
    for (const page of this.#changed.keys()) this.#sealed.push(page);
    this.release(take);
  }

  /** Returns a memory slot for the new content of `page`. The slot is not initialized. */
  #slotFor(page: number): number {
    assert(
      this.#unsealed.length + this.#sealed.length === 0,
      () => `Page ${page} was written while a log entry was being built`,
    );
    const slots = this.#slots;
    const old = this.slotOf(page);
    if (old !== 0 && slots.isMemory(old)) return slots.load(old, old);
    const slot = slots.take(page);
    // Allocating the slot may have moved the old content to the temporary file.
    const moved = this.slotOf(page);
    this.#changed.set(page, slot);
    if (moved !== 0) slots.free(moved);
    this.pageCount = Math.max(this.pageCount, page);
    return slot;
  }

  /**
   * Returns a memory slot with the old content of `page`, or 0 if the page is new or damaged.
   * Damage is tolerated because SQLite overwrites unused pages without reading them.
   */
  #loadBase(page: number): number {
    if (page > this.#keptPages) return 0;
    const slot = this.#base.slotOf(page);
    if (slot !== 0) return this.#slots.load(slot, SLOT.old);
    const { bytes } = this.#slots.contents;
    const offset = (page - 1) * PAGE_BYTES;
    try {
      this.#base.read(offset, PAGE_BYTES, bytes, SLOT.old * PAGE_BYTES);
    } catch (error) {
      if (error instanceof DamagedPage) return 0;
      throw error;
    }
    return SLOT.old;
  }

  /**
   * SQLite never writes a page that a transaction allocates and frees again. Such pages are filled
   * with zeros, so that every page has the same content on all nodes.
   */
  #fillHoles(): void {
    for (let page = this.#keptPages + 1; page <= this.pageCount; page++) {
      if (!this.#changed.has(page)) this.edit(page, true);
    }
  }
}
