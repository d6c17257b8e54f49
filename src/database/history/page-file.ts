import { checksum } from '../../base/disk/crc.ts';
import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { BodyReader, isBody } from '../../sqlite/pages/body.ts';

/** The cache has 32 MiB. Only the part in use takes memory. */
const SLOTS = 8192;

/** https://www.sqlite.org/fileformat.html#in_header_database_size */
const PAGE_COUNT_AT = 28;

/** A temporary file in which an earlier state of a database is rebuilt. Disposing removes it. */
export class PageFile implements BaseFile, Disposable {
  pageCount = 0;
  readonly path: string;
  readonly #disk: Disk;
  readonly #file: DiskFile;
  readonly #cache = Buffer.alloc(SLOTS * PAGE_BYTES);
  /** The page in each slot. A page can only be in the slot `page % SLOTS`. */
  readonly #pages = new Uint32Array(SLOTS);
  readonly #isDirty = new Uint8Array(SLOTS);
  /** If set, the source of the pages that were never written to the file. */
  #lazy: { readonly source: BaseFile; readonly written: Set<number> } | null = null;

  constructor(disk: Disk, path: string) {
    [this.#disk, this.path] = [disk, path];
    this.#file = disk.open(path, 'create');
  }

  /** Stores whole pages from the page `first` on. Call it before any other method. */
  fill(first: number, bytes: Uint8Array): void {
    this.#file.write(bytes, (first - 1) * PAGE_BYTES);
  }

  /** Instead of `fill`, takes each page from `source` when it is needed. */
  borrow(source: BaseFile): void {
    this.#lazy = { source, written: new Set() };
  }

  read(page: number, into: Uint8Array, at: number): void {
    into.set(this.view(page), at);
  }

  /** Returns the bytes of a page. They are valid until the next call of any method. */
  view(page: number): Buffer {
    const start = this.#load(page, false);
    return this.#cache.subarray(start, start + PAGE_BYTES);
  }

  /** Returns the CRC-32 of the CRC-32s of some pages, continuing from `sum`. */
  sum(first: number, count: number, sum: number): number {
    const sums = Uint32Array.from({ length: count }, (_, at) => checksum(this.view(first + at)));
    return checksum(new Uint8Array(sums.buffer), sum);
  }

  /** Applies changed bytes to the pages up to `last`. @throws {QuorliteError} `corrupt` */
  change(body: Uint8Array, last: number): void {
    if (!isBody(body, Infinity)) throw new QuorliteError('corrupt', 'its pages are malformed');
    const reader = new BodyReader(body);
    while (!reader.isAtEnd && reader.next() && reader.page <= last)
      reader.apply(this.#cache, this.#edit(reader.page, reader.isNew));
  }

  /** Takes the size from page 1, at the end of a transaction. */
  commit(): void {
    const pageCount = this.#cache.readUInt32BE(this.#load(1, false) + PAGE_COUNT_AT);
    // If the database grows again, a page that no entry writes must consist of zeros.
    for (let page = pageCount + 1; page <= this.pageCount; page++) this.#edit(page, true);
    this.pageCount = pageCount;
  }

  /** Writes the cached pages to the file, which may then be longer than the database. */
  flush(): void {
    for (let slot = 0; slot < SLOTS; slot++) this.#save(slot);
  }

  [Symbol.dispose](): void {
    this.#file.close();
    if (this.#disk.exists(this.path)) this.#disk.remove(this.path);
  }

  #edit(page: number, isNew: boolean): number {
    const start = this.#load(page, isNew);
    this.#isDirty[page % SLOTS] = 1;
    return start;
  }

  /** Returns the offset of a page in the cache. */
  #load(page: number, isNew: boolean): number {
    const slot = page % SLOTS;
    const start = slot * PAGE_BYTES;
    if (this.#pages[slot] === page && !isNew) return start;
    if (this.#pages[slot] !== page) this.#save(slot);
    const bytes = this.#cache.subarray(start, start + PAGE_BYTES);
    const lazy = this.#lazy;
    this.#pages[slot] = page;
    if (isNew) bytes.fill(0);
    else if (lazy === null || lazy.written.has(page))
      bytes.fill(0, this.#file.read(bytes, (page - 1) * PAGE_BYTES));
    else if (page <= lazy.source.pageCount) lazy.source.read(page, bytes, 0);
    else bytes.fill(0);
    return start;
  }

  #save(slot: number): void {
    if (this.#isDirty[slot] === 0) return;
    const [page, start] = [this.#pages[slot] ?? 0, slot * PAGE_BYTES];
    this.fill(page, this.#cache.subarray(start, start + PAGE_BYTES));
    this.#lazy?.written.add(page);
    this.#isDirty[slot] = 0;
  }
}
