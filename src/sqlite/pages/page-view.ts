import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import type { PageContents } from './page-contents.ts';
import type { PageIndex } from './page-index.ts';

/** The sources that a `PageView` reads from. */
export interface ViewSources {
  readonly index: PageIndex;
  readonly contents: PageContents;
  readonly base: BaseFile;
}

/**
 * Keeps a page's memory from being reused while a reader copies it. The reader calls `enter` before
 * it looks up the page, and `leave` after it has copied the page.
 */
export interface LookupGuard {
  enter(page: number): void;
  leave(): void;
}

/**
 * A guard that does nothing. It is for the thread that frees page memory. That thread needs no
 * protection, because it cannot free a page while it is busy reading one.
 */
export const NO_GUARD: LookupGuard = { enter: () => {}, leave: () => {} };

/**
 * A read-only view of one version of the database. The caller must pin that version, so that its
 * pages are not freed while the view is in use.
 */
export class PageView {
  version: number = Number.POSITIVE_INFINITY;
  readonly #index: PageIndex;
  readonly #contents: PageContents;
  readonly #base: BaseFile;
  readonly #guard: LookupGuard;
  readonly #page = Buffer.alloc(PAGE_BYTES);

  constructor({ index, contents, base }: ViewSources, guard: LookupGuard) {
    this.#index = index;
    this.#contents = contents;
    this.#base = base;
    this.#guard = guard;
  }

  /**
   * Copies `length` bytes at `offset` of the database to position `at` of the buffer `into`. They
   * must all be within one page. A page that SQLite never wrote reads as zeros.
   *
   * @throws {DamagedPage}
   */
  read(offset: number, length: number, into: Uint8Array, at: number): void {
    if (this.#copy(offset, length, into, at)) return;
    const damage = this.#readBase(offset, length, into, at);
    // A checkpoint may have overwritten the page in main.db during the read above. Before it
    // overwrites a page, a checkpoint copies the old content to memory. So look in memory again. If
    // the page is there now, use that copy and ignore the result of the file read.
    if (!this.#copy(offset, length, into, at) && damage !== null) throw damage;
  }

  /** Copies part of a page from memory or the temporary file. Returns false if neither has it. */
  #copy(offset: number, length: number, into: Uint8Array, at: number): boolean {
    const page = pageOf(offset);
    // An empty list has no slot to protect.
    if (this.#index.head(page) === 0) return false;
    this.#guard.enter(page);
    try {
      const slot = this.#index.find(page, this.version);
      if (slot === 0) return false;
      this.#contents.read(slot * PAGE_BYTES + (offset % PAGE_BYTES), length, into, at);
      return true;
    } finally {
      this.#guard.leave();
    }
  }

  #readBase(offset: number, length: number, into: Uint8Array, at: number): DamagedPage | null {
    const page = pageOf(offset);
    try {
      if (page > this.#base.pageCount) {
        into.fill(0, at, at + length);
        return null;
      }
      if (length === PAGE_BYTES) {
        this.#base.read(page, into, at);
        return null;
      }
      this.#base.read(page, this.#page, 0);
      const from = offset % PAGE_BYTES;
      this.#page.copy(into, at, from, from + length);
      return null;
    } catch (error) {
      if (error instanceof DamagedPage) return error;
      throw error;
    }
  }
}

/** Returns the number of the page that contains the file offset `offset`. */
export function pageOf(offset: number): number {
  return Math.floor(offset / PAGE_BYTES) + 1;
}
