import { tmpdir } from 'node:os';

import { PAGE_BYTES } from '../../../sqlite/pages/base-file.ts';
import { SpillFile } from '../../../sqlite/pages/spill-file.ts';

/** The first 16 MiB of a transaction are in memory, and the rest is in a temporary file. */
const MEMORY_PAGES = 4096;

/** So much memory is kept for the next transaction. */
const KEPT_PAGES = 16;

/** The pages that SQLite has written in a transaction. */
export class ChangedPages {
  /** The place of each page, in the order of their first writes. */
  readonly #places = new Map<number, number>();
  #used = 0;
  #memory = Buffer.alloc(0);
  #spill: SpillFile | null = null;

  /** The numbers of the pages, in no order. */
  get numbers(): Iterable<number> {
    return this.#places.keys();
  }

  /** Copies a part of `page` to `into`. Returns false if the page has not been written. */
  read(page: number, start: number, into: Uint8Array): boolean {
    const place = this.#places.get(page);
    if (place === undefined) return false;
    const offset = place * PAGE_BYTES + start;
    if (place < MEMORY_PAGES) this.#memory.copy(into, 0, offset, offset + into.length);
    else this.#spill?.read(offset, into.length, into, 0);
    return true;
  }

  write(page: number, content: Uint8Array): void {
    const place = this.#places.get(page) ?? this.#used++;
    const offset = place * PAGE_BYTES;
    if (place >= MEMORY_PAGES) this.#spillFile().write(offset, PAGE_BYTES, content, 0);
    else {
      if (offset >= this.#memory.length)
        this.#memory = Buffer.concat([this.#memory], Math.max(2 * offset, KEPT_PAGES * PAGE_BYTES));
      this.#memory.set(content, offset);
    }
    this.#places.set(page, place);
  }

  /** Forgets the pages after the first `pageCount`. */
  truncate(pageCount: number): void {
    for (const page of this.#places.keys()) if (page > pageCount) this.#places.delete(page);
  }

  clear(): void {
    if (this.#used === 0) return;
    if (this.#used > KEPT_PAGES) this.#memory = Buffer.alloc(0);
    this.#places.clear();
    this.#used = 0;
    this.#spill?.close();
    this.#spill = null;
  }

  #spillFile(): SpillFile {
    this.#spill ??= new SpillFile(`${tmpdir()}/quorlite`);
    this.#spill.isPrivate = true;
    return this.#spill;
  }
}
