import type { State } from './readers.ts';

/**
 * The pages that were cut off the database since its last checkpoint. If it grows again, such a
 * page can read as zeros although no entry has written it.
 */
export class CutPages {
  #first = Infinity;
  #last = 0;
  /** The last version that made the database smaller. */
  #version = 0;

  /** Notes that the database had `pagesBefore` pages, and now has fewer. */
  add({ version, pageCount }: State, pagesBefore: number): void {
    this.#first = Math.min(this.#first, pageCount + 1);
    this.#last = Math.max(this.#last, pagesBefore);
    this.#version = version;
  }

  /** Forgets the pages, unless one was cut off after `version`. */
  forget(version: number): void {
    if (this.#version <= version) [this.#first, this.#last, this.#version] = [Infinity, 0, 0];
  }

  /** Returns the pages that may have been cut off after `version`, each with the latest version. */
  after(version: number): Map<number, number> {
    const pages = new Map<number, number>();
    if (this.#version <= version) return pages;
    for (let page = this.#first; page <= this.#last; page++) pages.set(page, this.#version);
    return pages;
  }
}
