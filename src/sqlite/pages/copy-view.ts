import { assert } from '../../base/pure/assert.ts';
import { type BaseFile, PAGE_BYTES } from './base-file.ts';
import { stampOf } from './copy.ts';
import { toDisk } from './first-page.ts';
import { pageChecksum } from './page-checksum.ts';
import { PageSums } from './page-sums.ts';
import { type StateMark, statePieces } from './state-record.ts';

/**
 * The bytes that `writeCopy` would write, without a file. They must be read once from start to end,
 * which computes the checksums in the trailer. After that, any part can be read.
 */
export class CopyView {
  readonly #pages: BaseFile;
  readonly #mark: StateMark;
  /** The checksums of the pages that have been read. */
  readonly #sums = new PageSums();
  readonly #page = new Uint8Array(PAGE_BYTES);
  #trailer: Uint8Array | null = null;

  /** `pages` must not change. */
  constructor(pages: BaseFile, mark: StateMark) {
    this.#pages = pages;
    this.#mark = mark;
  }

  /** Like `DiskFile.read`. Throws what `pages` throws. */
  read(into: Uint8Array, position: number): number {
    const trailerAt = this.#pages.pageCount * PAGE_BYTES;
    let length = 0;
    while (length < into.length) {
      const at = position + length;
      if (at < trailerAt && at % PAGE_BYTES === 0 && into.length - length >= PAGE_BYTES) {
        this.#readPage(at / PAGE_BYTES + 1, into.subarray(length, length + PAGE_BYTES));
        length += PAGE_BYTES;
        continue;
      }
      const rest =
        at < trailerAt
          ? this.#readPage(Math.floor(at / PAGE_BYTES) + 1, this.#page).subarray(at % PAGE_BYTES)
          : this.#readTrailer().subarray(at - trailerAt);
      if (rest.length === 0) break;
      const part = rest.subarray(0, into.length - length);
      into.set(part, length);
      length += part.length;
    }
    return length;
  }

  #readPage(page: number, bytes: Uint8Array): Uint8Array {
    const sums = this.#sums;
    this.#pages.read(page, bytes, 0);
    if (page === sums.pageCount + 1) {
      sums.set(page, pageChecksum(bytes));
      sums.pageCount = page;
    }
    if (page === 1) sums.firstPage = toDisk(bytes, stampOf(this.#mark));
    return bytes;
  }

  #readTrailer(): Uint8Array {
    const sums = this.#sums;
    assert(
      sums.pageCount === this.#pages.pageCount,
      () => `The trailer is read after ${sums.pageCount} of ${this.#pages.pageCount} pages`,
    );
    this.#trailer ??= Buffer.concat([...statePieces({ mark: this.#mark, sums })]);
    return this.#trailer;
  }
}
