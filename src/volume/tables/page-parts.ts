/** Turns the core's messages about pages into the parts of commits. */

import { must } from '../../base/pure/assert.ts';
import { unfilledFirstPage } from '../../sqlite/pages/first-page.ts';
import { pageAt } from '../core/page-set.ts';
import { PAGE_BYTES } from '../core/protocol.ts';

/** A page's number and content. */
export type NumberedPage = readonly [page: number, content: Uint8Array];

const NUMBER_BYTES = 4;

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

/** Reverses `partOf`. The contents are views of `part`. */
export function* pagesOfPart(part: Uint8Array): Generator<NumberedPage> {
  const view = new DataView(part.buffer, part.byteOffset, part.length);
  for (let at = NUMBER_BYTES; at < part.length; at += NUMBER_BYTES + PAGE_BYTES)
    yield [view.getUint32(at - NUMBER_BYTES, true), part.subarray(at, at + PAGE_BYTES)];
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
      : unfilledFirstPage(this.#pageCount);
    return partOf([[1, first], ...pages]);
  }
}
