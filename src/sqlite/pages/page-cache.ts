/**
 * Verified pages of the files `main.db`, in memory that all databases and threads share. SQLite's
 * own caches are small, and lose their pages at every commit of another connection.
 *
 * - A page can be in only one slot, and the pages of a file have consecutive slots. So a lookup
 *   needs no search, and only slots that were used take physical memory.
 * - A thread locks a slot while it copies the page. No thread waits: a locked slot is a miss.
 * - The owner of a file changes its write sequence, and then forgets each page that it overwrites.
 *   A thread that adds a page names it in the slot, and then checks the sequence. One of the two
 *   therefore sees the other, and no old content stays.
 */

import { checksum } from '../../base/disk/crc.ts';
import { type BaseFile, PAGE_BYTES } from './base-file.ts';
import type { PageSums } from './page-sums.ts';
import { isNextInScan } from './read-ahead.ts';

/** The 32-bit words that describe a slot. `PAGE` is 0 in an empty one. */
const LOCK = 0;
const FILE = 1;
const PAGE = 2;
/** 1 if the page has been used since another one last wanted its slot. */
const USED = 3;
const WORDS = 4;

/** After this many pages in ascending order, the reader scans, and would displace useful pages. */
const SCAN_PAGES = 8;

/** The size of a cache. */
export interface PageCacheSize {
  readonly bytes: number;
  /** A smaller file is not cached. */
  readonly fileBytesMin: number;
}

/** One file's access to the cache. It can be posted to other threads. */
export interface SharedPageCache {
  readonly pages: SharedArrayBuffer;
  readonly words: SharedArrayBuffer;
  readonly fileBytesMin: number;
  /** A number that no other file has had. */
  readonly file: number;
  readonly firstSlot: number;
}

/** The cache of a process. */
export class PageCache {
  readonly #memory: Omit<SharedPageCache, 'file' | 'firstSlot'>;
  readonly #slots: number;
  #files = 0;

  /** `bytes` must have room for a page. */
  constructor({ bytes, fileBytesMin }: PageCacheSize) {
    this.#slots = Math.floor(bytes / PAGE_BYTES);
    this.#memory = {
      pages: new SharedArrayBuffer(this.#slots * PAGE_BYTES),
      words: new SharedArrayBuffer(this.#slots * WORDS * 4),
      fileBytesMin,
    };
  }

  /** Adds a file without cached pages. One that is opened again gets its former slots. */
  addFile(path: string): SharedPageCache {
    const firstSlot = checksum(Buffer.from(path)) % this.#slots;
    return { ...this.#memory, file: ++this.#files, firstSlot };
  }
}

/** Reads one file through the cache. Each thread has its own instance. */
export class CachedPages implements BaseFile {
  readonly #base: BaseFile;
  readonly #sums: Pick<PageSums, 'writeSequence'>;
  readonly #share: SharedPageCache;
  readonly #pages: Buffer;
  readonly #words: Int32Array;
  readonly #slots: number;
  /** The page that was last read from the file, and how many in a row were in ascending order. */
  #last = 0;
  #inARow = 0;

  /** `base` must verify its pages. */
  constructor(base: BaseFile, sums: Pick<PageSums, 'writeSequence'>, share: SharedPageCache) {
    this.#base = base;
    this.#sums = sums;
    this.#share = share;
    this.#pages = Buffer.from(share.pages);
    this.#words = new Int32Array(share.words);
    this.#slots = this.#words.length / WORDS;
  }

  get pageCount(): number {
    return this.#base.pageCount;
  }

  read(page: number, into: Uint8Array, at: number): void {
    if (this.#copy(page, into, at)) return;
    const { writeSequence } = this.#sums;
    this.#base.read(page, into, at);
    this.#inARow = isNextInScan(page - this.#last) ? this.#inARow + 1 : 0;
    this.#last = page;
    if (this.#inARow >= SCAN_PAGES || writeSequence % 2 === 1) return;
    if (this.pageCount * PAGE_BYTES < this.#share.fileBytesMin) return;
    this.#add(page, Buffer.from(into.buffer, into.byteOffset + at, PAGE_BYTES), writeSequence);
  }

  /** Call on the owner's thread when `page` changes in the file. */
  forget(page: number): void {
    const word = this.#slotOf(page) * WORDS;
    if (Atomics.load(this.#words, word + FILE) === this.#share.file)
      Atomics.compareExchange(this.#words, word + PAGE, page, 0);
  }

  /** Returns false if the cache lacks the page. */
  #copy(page: number, into: Uint8Array, at: number): boolean {
    const words = this.#words;
    const slot = this.#slotOf(page);
    const word = slot * WORDS;
    // Look before locking, because a write would give an unused slot physical memory.
    if (words[word + PAGE] !== page || Atomics.exchange(words, word + LOCK, 1) === 1) return false;
    const isHit = words[word + FILE] === this.#share.file && words[word + PAGE] === page;
    if (isHit) {
      this.#pages.copy(into, at, slot * PAGE_BYTES, (slot + 1) * PAGE_BYTES);
      words[word + USED] = 1;
    }
    Atomics.store(words, word + LOCK, 0);
    return isHit;
  }

  /** Stores `bytes`, which were read at `writeSequence`, unless the slot's page is in use. */
  #add(page: number, bytes: Buffer, writeSequence: number): void {
    const words = this.#words;
    const slot = this.#slotOf(page);
    const word = slot * WORDS;
    if (Atomics.exchange(words, word + LOCK, 1) === 1) return;
    if (words[word + PAGE] !== 0 && words[word + USED] === 1) words[word + USED] = 0;
    else {
      bytes.copy(this.#pages, slot * PAGE_BYTES);
      words[word + USED] = 1;
      Atomics.store(words, word + FILE, this.#share.file);
      Atomics.store(words, word + PAGE, page);
      if (this.#sums.writeSequence !== writeSequence) Atomics.store(words, word + PAGE, 0);
    }
    Atomics.store(words, word + LOCK, 0);
  }

  #slotOf(page: number): number {
    return (this.#share.firstSlot + page) % this.#slots;
  }
}
