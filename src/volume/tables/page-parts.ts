/** Turns the core's messages about pages into the parts of commits. */

import { must } from '../../base/pure/assert.ts';
import { unfilledFirstPage } from '../../sqlite/pages/first-page.ts';
import { NUMBER_BYTES } from '../../sqlite/request/page-change.ts';
import { pageAt } from '../core/page-set.ts';
import { PAGE_BYTES } from '../core/protocol.ts';

/** A page's number and content. */
export type NumberedPage = readonly [page: number, content: Uint8Array];

/** Builds the form of `PagePart.pages`. */
export class PartWriter {
  /** It is complete once all pages were added. */
  readonly part: Buffer;
  #end = 0;

  constructor(pageCount: number) {
    this.part = Buffer.allocUnsafe(pageCount * (NUMBER_BYTES + PAGE_BYTES));
  }

  add(page: number, content: Uint8Array): void {
    const start = this.part.writeUInt32LE(page, this.#end);
    this.part.set(content, start);
    this.#end = start + PAGE_BYTES;
  }
}

/** Returns pages in the form of `PagePart.pages`. */
export function partOf(pages: readonly NumberedPage[]): Uint8Array {
  const writer = new PartWriter(pages.length);
  for (const [page, content] of pages) writer.add(page, content);
  return writer.part;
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
