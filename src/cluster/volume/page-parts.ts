/** Turns the core's messages about pages into the parts of commits. */

import { must } from '../../base/pure/assert.ts';
import { emptyFirstPage } from '../../sqlite/pages/first-page.ts';
import { pageAt } from '../../volume/core/page-set.ts';
import { PAGE_BYTES } from '../../volume/core/protocol.ts';
import { viewOf } from '../../volume/core/sqlite-format.ts';

/** A page's number and content. */
export type NumberedPage = readonly [page: number, content: Uint8Array];

const NUMBER_BYTES = 4;

/** Marks page 1 until the last commit of a filling: "fill", in bytes that SQLite keeps zero. */
const UNFILLED = { at: 72, mark: 0x66_69_6c_6c };

/** Returns pages in the form of `PagePart.pages`. */
export function partOf(pages: readonly NumberedPage[]): Uint8Array {
  const part = Buffer.allocUnsafe(pages.length * (NUMBER_BYTES + PAGE_BYTES));
  let at = 0;
  for (const [page, content] of pages) {
    at = part.writeUInt32LE(page, at);
    part.set(content, at);
    at += PAGE_BYTES;
  }
  return part;
}

/** Fills a database in several commits. Its readers see no table before the last one. */
export class Filling {
  #pageCount = 0;
  #firstPage: Uint8Array | null = null;

  /** Returns the commit that appends `data`. */
  next(data: Uint8Array, isLast: boolean): Uint8Array {
    const pages: NumberedPage[] = [];
    for (let at = 0; at < data.length / PAGE_BYTES; at++) {
      this.#pageCount++;
      if (this.#pageCount === 1) this.#firstPage = new Uint8Array(pageAt(data, at));
      else pages.push([this.#pageCount, pageAt(data, at)]);
    }
    const first = isLast
      ? must(this.#firstPage, () => 'A database has no pages')
      : interimPage(this.#pageCount);
    return partOf([[1, first], ...pages]);
  }
}

/**
 * Whether a database with this page 1 has all pages of its file. One that was restored from an
 * archive may not, although the folder's database already names it.
 */
export function isFilled(firstPage: Uint8Array): boolean {
  return viewOf(firstPage).getUint32(UNFILLED.at) !== UNFILLED.mark;
}

function interimPage(pageCount: number): Uint8Array {
  const page = emptyFirstPage();
  viewOf(page).setUint32(28, pageCount);
  viewOf(page).setUint32(UNFILLED.at, UNFILLED.mark);
  return page;
}
