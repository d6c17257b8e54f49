/**
 * The checksum of each page of `main.db`, in shared memory. One thread, the owner, updates the
 * checksums when it writes to the file. Every thread uses them to verify the pages that it reads.
 *
 * A checksum is the CRC-32 of the page as it is in memory, which is the same on every replica. On
 * disk, a few header bytes of page 1 differ between replicas (`first-page.ts`).
 *
 * While the owner writes to the file, a page and its checksum may briefly disagree. A sequence lock
 * detects this: `begin` and `end` each increment `writeSequence`, so it is odd during a write. A
 * reader that finds a mismatch retries, unless the counter was even and unchanged during its read.
 */
import { checksum } from '../../base/disk/crc.ts';
import { type FirstPage, fromDisk } from './first-page.ts';
import { pageChecksum } from './page-checksum.ts';
import { PAGES_MAX } from './page-index.ts';

const WRITE_SEQUENCE = 0;
const GENERATION = 1;
const PAGE_COUNT = 2;
const STAMP = 3;
const FORMATS = 4;
const COUNTER = 5;
const VALID_FOR = 6;
/** The checksum of page n is the 32-bit integer at index `SUMS + n` of the shared buffer. */
const SUMS = 7;

/** Page checksums, and the other metadata that a thread needs to read `main.db`. */
export class PageSums {
  /** The shared memory that holds the checksums. It can be posted to other threads. */
  readonly buffer: SharedArrayBuffer;
  /** Called for each page that gets a new checksum through this object, even an equal one. */
  onChange: ((page: number) => void) | null = null;
  #words: Uint32Array;

  constructor(buffer: SharedArrayBuffer = emptyBuffer()) {
    this.buffer = buffer;
    this.#words = new Uint32Array(buffer, 0, buffer.byteLength / 4);
  }

  get writeSequence(): number {
    return Atomics.load(this.#words, WRITE_SEQUENCE);
  }

  /** A counter that increases when `main.db` is replaced. It is odd during the replacement. */
  get generation(): number {
    return Atomics.load(this.#words, GENERATION);
  }

  get pageCount(): number {
    return Atomics.load(this.#words, PAGE_COUNT);
  }

  get firstPage(): FirstPage {
    const load = (at: number): number => Atomics.load(this.#words, at);
    const [stamp, formats] = [load(STAMP), load(FORMATS)];
    return { stamp, formats, counter: load(COUNTER), validFor: load(VALID_FOR) };
  }

  /** Returns the checksum of `page`, or 0 if it is beyond the last page with a checksum. */
  get(page: number): number {
    if (SUMS + page >= this.#words.length) this.#refresh();
    return SUMS + page < this.#words.length ? Atomics.load(this.#words, SUMS + page) : 0;
  }

  /**
   * Returns whether `bytes`, read from disk, match the checksum of `page`. Checksums cover the
   * in-memory form of a page. Page 1 has a slightly different header on disk, so for that page this
   * method first converts `bytes` in place to the in-memory form.
   */
  accepts(page: number, bytes: Uint8Array): boolean {
    if (page === 1 && !fromDisk(bytes, this.firstPage)) return false;
    return pageChecksum(bytes) === this.get(page);
  }

  // Only the thread that writes `main.db` may use the members below.

  set pageCount(pages: number) {
    this.#reserve(pages);
    Atomics.store(this.#words, PAGE_COUNT, pages);
  }

  set firstPage({ stamp, formats, counter, validFor }: FirstPage) {
    Atomics.store(this.#words, STAMP, stamp);
    Atomics.store(this.#words, FORMATS, formats);
    Atomics.store(this.#words, COUNTER, counter);
    Atomics.store(this.#words, VALID_FOR, validFor);
  }

  set(page: number, sum: number): void {
    this.#reserve(page);
    Atomics.store(this.#words, SUMS + page, sum);
    this.onChange?.(page);
  }

  /** Signals to readers that the file is about to change. */
  begin(): void {
    Atomics.add(this.#words, WRITE_SEQUENCE, 1);
  }

  /** Signals to readers that the file and the checksums match again. */
  end(): void {
    Atomics.add(this.#words, WRITE_SEQUENCE, 1);
  }

  /** Copies the checksums of `other` for pages `from` up to but not including `until`. */
  copy(other: PageSums, from: number, until: number): void {
    if (until <= from) return;
    this.#reserve(until - 1);
    this.#words.set(other.#words.subarray(SUMS + from, SUMS + until), SUMS + from);
    if (this.onChange !== null) for (let page = from; page < until; page++) this.onChange(page);
  }

  /** The checksum of all checksums. */
  get sum(): number {
    return checksum(this.bytes(1, this.pageCount + 1));
  }

  /** Returns a byte view of the checksums for pages `from` up to but not including `until`. */
  bytes(from: number, until: number): Uint8Array {
    this.#reserve(until - 1);
    return new Uint8Array(this.buffer, 4 * (SUMS + from), 4 * (until - from));
  }

  /**
   * Copies the checksums and metadata from `next`. Skips the first `known` pages, whose checksums
   * must already be up to date.
   */
  adopt(next: PageSums, known: number): void {
    this.copy(next, known + 1, next.pageCount + 1);
    this.firstPage = next.firstPage;
    this.pageCount = next.pageCount;
  }

  /**
   * Calls `replace`, which must replace `main.db` and update the checksums to match. Other threads
   * cannot read the file during the call. They reopen it afterwards.
   */
  replaceFile(replace: () => void): void {
    Atomics.add(this.#words, GENERATION, 1);
    this.begin();
    try {
      replace();
    } finally {
      this.end();
      Atomics.add(this.#words, GENERATION, 1);
    }
  }

  #reserve(page: number): void {
    const bytes = 4 * (SUMS + page + 1);
    if (bytes <= this.#words.byteLength) return;
    if (bytes > this.buffer.byteLength) {
      const wanted = Math.max(bytes, 2 * this.buffer.byteLength);
      this.buffer.grow(Math.min(wanted, this.buffer.maxByteLength));
    }
    this.#refresh();
  }

  // Recreates the view after the buffer has grown. A view that grows with its buffer automatically
  // would make Atomics ten times slower.
  #refresh(): void {
    this.#words = new Uint32Array(this.buffer, 0, this.buffer.byteLength / 4);
  }
}

function emptyBuffer(): SharedArrayBuffer {
  return new SharedArrayBuffer(4096, { maxByteLength: 4 * (SUMS + PAGES_MAX + 1) });
}
