/**
 * The body of a log entry: what it changes, page by page.
 *
 *     body = page*
 *     page = head ranges
 *     head = 2 × (pages since the one before, or since page 0) + (1 if the page is new)
 *
 * `head` is an integer as in `ranges`, which `ranges.ts` describes. Pages ascend. A new page
 * consists of zeros before its ranges are applied.
 *
 * All pages belong to the user's database. The heads 0 and 1, which no page can have, are reserved
 * for a file number, so that an entry can change other files too. Until then they are malformed.
 */

import { PAGES_MAX } from './page-index.ts';
import { RangeWriter, applyRanges, endOfRanges } from './ranges.ts';

/** Builds entry bodies from pages in `memory`. */
export class BodyWriter {
  readonly #ranges: RangeWriter;
  #lastPage = 0;

  constructor(memory: SharedArrayBuffer) {
    this.#ranges = new RangeWriter(memory);
  }

  /** Bytes of the body so far. */
  get length(): number {
    return this.#ranges.length;
  }

  /**
   * Adds the difference between the slots `before` (0 for a new page) and `after`. Pages must be
   * added in ascending order. Returns false if the page is unchanged.
   */
  add(page: number, before: number, after: number): boolean {
    const ranges = this.#ranges;
    const { length } = ranges;
    ranges.reserve();
    ranges.integer(2 * (page - this.#lastPage) + (before === 0 ? 1 : 0));
    const isDifferent = ranges.difference(before, after);
    if (isDifferent || before === 0) this.#lastPage = page;
    else ranges.length = length;
    return isDifferent || before === 0;
  }

  /** Returns the body and starts a new one. */
  take(): Uint8Array<ArrayBuffer> {
    this.#lastPage = 0;
    return this.#ranges.take();
  }
}

/** Iterates over the pages of a body. */
export class BodyReader {
  page = 0;
  /** Whether the page starts as all zeros before its ranges are applied. */
  isNew = false;
  readonly #body: Uint8Array;
  #at = 0;

  constructor(body: Uint8Array) {
    this.#body = body;
  }

  /** Reads the next page header. Returns false at the end, or if the header is malformed. */
  next(): boolean {
    let head = 0;
    for (let scale = 1; this.#at < this.#body.length && scale <= PAGES_MAX; scale *= 128) {
      const byte = this.#body[this.#at++] ?? 0;
      head += (byte & 127) * scale;
      if (byte >= 128) continue;
      this.page += Math.floor(head / 2);
      this.isNew = head % 2 === 1;
      return head >= 2 && this.page <= PAGES_MAX;
    }
    return false;
  }

  /** Validates and skips the ranges of the current page. */
  skip(): boolean {
    this.#at = endOfRanges(this.#body, this.#at);
    return this.#at !== -1;
  }

  /** Applies the current page's validated byte ranges to the page at offset `start` of `memory`. */
  apply(memory: Buffer, start: number): void {
    this.#at = applyRanges(this.#body, this.#at, memory, start);
  }

  /** Whether all bytes were read. */
  get isAtEnd(): boolean {
    return this.#at === this.#body.length;
  }
}

/**
 * Whether `bytes` is a valid body for a database of `pageCount` pages. Every page that is not
 * marked as new must exist.
 */
export function isBody(bytes: Uint8Array, pageCount: number): boolean {
  const reader = new BodyReader(bytes);
  while (!reader.isAtEnd) {
    if (!reader.next() || !reader.skip()) return false;
    if (!reader.isNew && reader.page > pageCount) return false;
  }
  return true;
}
