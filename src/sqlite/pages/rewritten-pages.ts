import type { BaseFile } from './base-file.ts';
import type { PageIndex } from './page-index.ts';

/** What `RewrittenPages` reads of `PageVersions`. */
export interface UnsavedVersions {
  readonly saved: number;
  changedSince(version: number, until: number): number[];
}

/**
 * Counts the pages of `main.db` for which a checkpoint needs room: those with a change, committed
 * or not, that is outside the temporary file. A large transaction asks after each entry, so the
 * versions are scanned only after `forget`. Until then, a pruned version may still count.
 */
export class RewrittenPages {
  readonly #versions: UnsavedVersions;
  readonly #index: PageIndex;
  readonly #file: Pick<BaseFile, 'pageCount'>;
  #known: { count: number } | null = null;

  constructor(versions: UnsavedVersions, index: PageIndex, file: Pick<BaseFile, 'pageCount'>) {
    this.#versions = versions;
    this.#index = index;
    this.#file = file;
  }

  get count(): number {
    if (this.#known !== null) return this.#known.count;
    const changed = this.#versions.changedSince(this.#versions.saved, Infinity);
    const count = changed.filter((page) => this.#needsRoom(page)).length;
    this.#known = { count };
    return count;
  }

  /** Call it before a page gets a new version, or one of its versions leaves the memory. */
  beforeChange(page: number): void {
    if (this.#known !== null && this.#needsRoom(page)) this.#known.count--;
  }

  /** Call it after that change. */
  afterChange(page: number): void {
    if (this.#known !== null && this.#needsRoom(page)) this.#known.count++;
  }

  /** Call it when versions were saved or dropped. */
  forget(): void {
    this.#known = null;
  }

  #needsRoom(page: number): boolean {
    if (page > this.#file.pageCount) return false;
    const index = this.#index;
    for (let slot = index.head(page); slot !== 0; slot = index.older(slot)) {
      if (index.version(slot) <= this.#versions.saved) return false;
      if (index.place(slot) === 0) return true;
    }
    return false;
  }
}
