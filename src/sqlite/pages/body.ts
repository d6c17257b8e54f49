/**
 * The encoding of a log entry's body, which lists the changed bytes of each database page.
 *
 *     body = page*
 *     page = head ranges
 *     head = 2 × (page number - previous page number, initially 0) + (1 if the page is new)
 *
 * `head` is a variable-length integer, and `ranges` lists the changed byte ranges of the page. See
 * `ranges.ts` for both encodings. A new page consists of zeros before its ranges are applied.
 *
 * Page numbers start at 1 and are strictly ascending, so `head` is always at least 2. The values 0
 * and 1 are reserved for future formats, and are rejected as malformed.
 */

import { PAGES_MAX } from './page-index.ts';
import { RangeWriter, applyRanges, endOfRanges } from './ranges.ts';

/** Builds the body of a log entry by comparing old and new page contents in shared memory. */
export class BodyWriter {
  readonly #ranges: RangeWriter;
  #lastPage = 0;

  constructor(memory: SharedArrayBuffer) {
    this.#ranges = new RangeWriter(memory);
  }

  /** Number of bytes encoded so far. */
  get length(): number {
    return this.#ranges.length;
  }

  /**
   * Encodes the changes to `page`. `before` is the memory slot with its old content (0 for a new
   * page), and `after` is the slot with its new content. Pages must be added in ascending order.
   * Returns false if the page is unchanged.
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

  /** Returns the encoded changes, and resets the writer for the next log entry. */
  take(): Uint8Array<ArrayBuffer> {
    this.#lastPage = 0;
    return this.#ranges.take();
  }
}

/** Iterates over the changed pages in the body of a log entry. */
export class BodyReader {
  page = 0;
  /** Whether the current page is new. Its changes are then applied to a page of zeros. */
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

  /** Skips the changed byte ranges of the current page. Returns false if they are malformed. */
  skip(): boolean {
    this.#at = endOfRanges(this.#body, this.#at);
    return this.#at !== -1;
  }

  /**
   * Applies the current page's changes to the copy of that page at offset `start` of `memory`. The
   * body must have been validated beforehand.
   */
  apply(memory: Buffer, start: number): void {
    this.#at = applyRanges(this.#body, this.#at, memory, start);
  }

  /** Whether all bytes were read. */
  get isAtEnd(): boolean {
    return this.#at === this.#body.length;
  }
}

/**
 * Whether `bytes` is a valid log entry body for a database of `pageCount` pages. Every page that is
 * not marked as new must already exist.
 */
export function isBody(bytes: Uint8Array, pageCount: number): boolean {
  const reader = new BodyReader(bytes);
  while (!reader.isAtEnd) {
    if (!reader.next() || !reader.skip()) return false;
    if (!reader.isNew && reader.page > pageCount) return false;
  }
  return true;
}
