import type { ByteRange } from './ports.ts';
import { PAGE_BYTES, PIECE_BYTES } from './protocol.ts';

/** The pages in one word. A word then is a small integer, which needs no allocation. */
const WORD_PAGES = 30;

/** The most pages in one message. */
export const PIECE_PAGES: number = PIECE_BYTES / PAGE_BYTES;

/** A set of page numbers, which takes about a byte for each of many neighbors. */
export class PageSet implements Iterable<number> {
  size = 0;
  readonly #words = new Map<number, number>();

  has(page: number): boolean {
    return (this.#wordOf(page) & bitOf(page)) !== 0;
  }

  add(page: number): void {
    if (this.has(page)) return;
    this.#words.set(Math.floor(page / WORD_PAGES), this.#wordOf(page) | bitOf(page));
    this.size++;
  }

  addAll(pages: Iterable<number>): void {
    for (const page of pages) this.add(page);
  }

  /** Adds the pages of which a range of bytes has a part. */
  addRange(range: ByteRange): void {
    for (let page = firstPageOf(range); page <= lastPageOf(range); page++) this.add(page);
  }

  delete(page: number): void {
    if (!this.has(page)) return;
    this.#words.set(Math.floor(page / WORD_PAGES), this.#wordOf(page) & ~bitOf(page));
    this.size--;
  }

  /** Yields the pages in ascending order. */
  *[Symbol.iterator](): Iterator<number> {
    for (const index of Uint32Array.from(this.#words.keys()).sort()) {
      const first = index * WORD_PAGES;
      for (let word = this.#wordOf(first); word !== 0; word &= word - 1)
        yield first + 31 - Math.clz32(word & -word);
    }
  }

  #wordOf(page: number): number {
    return this.#words.get(Math.floor(page / WORD_PAGES)) ?? 0;
  }
}

/** Yields the pages that follow `after`, up to and including `last`. */
export function* pagesAfter({ after, last }: { after: number; last: number }): Iterable<number> {
  for (let page = after + 1; page <= last; page++) yield page;
}

/** Yields the pages of which a range of bytes has a part. */
export function pagesIn(range: ByteRange): Iterable<number> {
  return pagesAfter({ after: firstPageOf(range) - 1, last: lastPageOf(range) });
}

/** Returns the first of `pagesIn`. */
export function firstPageOf({ position }: ByteRange): number {
  return Math.floor(position / PAGE_BYTES) + 1;
}

/** Returns the last of `pagesIn`. */
export function lastPageOf({ position, length }: ByteRange): number {
  return Math.ceil((position + length) / PAGE_BYTES);
}

/** Divides the wanted ones of `pages` into lists that each fit into a message. */
export function* piecesOf(
  pages: Iterable<number>,
  isWanted: (page: number) => boolean,
  pagesMax: number = PIECE_PAGES,
): Iterable<{ readonly numbers: readonly number[]; readonly isLast: boolean }> {
  let numbers: number[] = [];
  for (const page of pages) {
    if (!isWanted(page)) continue;
    if (numbers.length === pagesMax) {
      yield { numbers, isLast: false };
      numbers = [];
    }
    numbers.push(page);
  }
  if (numbers.length > 0) yield { numbers, isLast: true };
}

/** Returns the page at `index`, from 0, of pages that follow each other in `data`. */
export function pageAt(data: Uint8Array, index: number): Uint8Array {
  return data.subarray(index * PAGE_BYTES, (index + 1) * PAGE_BYTES);
}

function bitOf(page: number): number {
  return 1 << (page % WORD_PAGES);
}
