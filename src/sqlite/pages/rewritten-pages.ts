import type { BaseFile } from './base-file.ts';
import type { PageIndex } from './page-index.ts';

/** What `RewrittenPages` reads of `PageVersions`. */
export interface UnsavedVersions {
  readonly saved: number;
  changedSince(version: number, until: number): number[];
}

/**
 * Counts the pages of `main.db` that have changed since its checkpoint, committed or not. A large
 * transaction asks after each entry, so the versions are scanned only after `forget`.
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
    const { pageCount } = this.#file;
    const changed = this.#versions.changedSince(this.#versions.saved, Infinity);
    const count = changed.filter((page) => page <= pageCount).length;
    this.#known = { count };
    return count;
  }

  /** Call it before a page gets a new version. */
  beforeChange(page: number): void {
    if (this.#known === null || page > this.#file.pageCount) return;
    const slot = this.#index.head(page);
    if (slot === 0 || this.#index.version(slot) <= this.#versions.saved) this.#known.count++;
  }

  /** Call it when versions were saved or dropped. */
  forget(): void {
    this.#known = null;
  }
}
