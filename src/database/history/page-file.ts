import { accountOf, type Reservation } from '../../base/disk/account.ts';
import { checksum } from '../../base/disk/crc.ts';
import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { Spool } from '../../base/disk/spool.ts';
import { finished } from '../../base/disk/task.ts';
import { assert } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { SpooledBytes } from '../../base/pure/spooled.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { BodyReader, isBody } from '../../sqlite/pages/body.ts';
import { turnIntoCopy } from '../../sqlite/pages/copy.ts';
import { pageChecksum } from '../../sqlite/pages/page-checksum.ts';
import { SYNC_EVERY_BYTES } from '../../sqlite/pages/piece-writer.ts';
import { ReadAhead } from '../../sqlite/pages/read-ahead.ts';
import type { StatePlace } from '../../sqlite/pages/state-directory.ts';
import type { StateMark } from '../../sqlite/pages/state-record.ts';

/** The cache has up to 32 MiB, which it allocates in chunks. */
const SLOTS = 8192;
const CHUNK_SLOTS = 32;

/** An expendable file looks at the free space whenever it has grown by this much. */
const CHECK_EVERY_BYTES = 4_194_304;

/** https://www.sqlite.org/fileformat.html#in_header_database_size */
const PAGE_COUNT_AT = 28;

/** A temporary file in which an earlier state of a database is rebuilt. Disposing removes it. */
export class PageFile implements BaseFile, Disposable {
  pageCount = 0;
  readonly path: string;
  readonly #disk: Disk;
  readonly #file: DiskFile;
  readonly #ahead: ReadAhead;
  readonly #spool: Spool;
  readonly #room: Reservation;
  #fileBytes = 0;
  /** Grows by two with each write; see `PageSums`. */
  readonly #writes = { writeSequence: 0 };
  #unsyncedBytes = 0;
  /** Resolves after the syncs so far, with the first error. A later sync would not report it. */
  #synced: Promise<Error | null> = Promise.resolve(null);
  #isSyncing = false;
  #isPublished = false;
  readonly #chunks: Buffer[] = [];
  /** The page in each slot. A page can only be in the slot `page % SLOTS`. */
  readonly #pages = new Uint32Array(SLOTS);
  readonly #isDirty = new Uint8Array(SLOTS);
  /** If set, the source of the pages that were never written to the file. */
  #lazy: { readonly source: BaseFile; readonly written: Set<number> } | null = null;
  /** If set, the files that may have to give way, and the size at the last check of the disk. */
  #expendable: { readonly all: Set<PageFile>; checkedBytes: number } | null = null;
  #hasGivenWay = false;

  /** Takes over `room`, which shrinks as the file grows. */
  constructor(disk: Disk, path: string, room: Reservation = accountOf(disk).begin(path, 'copy')) {
    using unused = new CleanupStack();
    this.#room = unused.use(room);
    this.#disk = disk;
    this.path = path;
    this.#file = disk.open(path, 'create');
    unused.move();
    this.#ahead = new ReadAhead(this.#file, this.#writes);
    this.#spool = new Spool(disk, path);
  }

  get hasGivenWay(): boolean {
    return this.#hasGivenWay;
  }

  /** Keeps the file from filling the disk, and lists it in `all` until its end. */
  makeExpendable(all: Set<PageFile>): void {
    all.add(this);
    this.#expendable = { all, checkedBytes: 0 };
  }

  /** Frees the file's disk space. Any further use of the pages throws `disk-full`. */
  giveWay(): void {
    this[Symbol.dispose]();
    this.#hasGivenWay = true;
  }

  /** Stores whole pages from the page `first` on. Call it before any other method. */
  fill(first: number, bytes: Uint8Array): void {
    assert(!this.#isPublished, () => `${this.path} is changed after it has become a database`);
    this.#checkKept();
    const end = (first - 1) * PAGE_BYTES + bytes.length;
    this.#checkGrowth(end);
    this.#file.write(bytes, (first - 1) * PAGE_BYTES);
    this.#room.onWritten(Math.max(0, end - this.#fileBytes));
    this.#fileBytes = Math.max(this.#fileBytes, end);
    this.#writes.writeSequence += 2;
    this.#unsyncedBytes += bytes.length;
    if (this.#unsyncedBytes >= SYNC_EVERY_BYTES && !this.#isSyncing) this.#sync();
  }

  /** Gives back the room that the file has not taken, since its size was a guess. */
  releaseRoom(): void {
    this.#room[Symbol.dispose]();
  }

  /** Makes these pages the snapshot file `to`. They must not be used afterwards. */
  async publish(to: StatePlace, mark: StateMark): Promise<void> {
    assert(this.#lazy === null, () => `${this.path} has only the pages that changed`);
    this.flush();
    this.releaseRoom();
    this.#expendable?.all.delete(this);
    this.#isPublished = true;
    const failure = await this.#synced;
    if (failure !== null) throw failure;
    await finished(turnIntoCopy(to, { path: this.path, file: this.#file, pages: this }, mark));
  }

  /** Instead of `fill`, takes each page from `source` when it is needed. */
  borrow(source: BaseFile): void {
    this.#lazy = { source, written: new Set() };
  }

  /** Instead of `fill`, begins with pages that have nothing but their number. */
  blank(pageCount: number): void {
    this.#bytesOf(this.#edit(1, true)).writeUInt32BE(pageCount, PAGE_COUNT_AT);
    this.pageCount = pageCount;
  }

  read(page: number, into: Uint8Array, at: number): void {
    into.set(this.view(page), at);
  }

  /** Returns the bytes of a page. They are valid until the next call of any method. */
  view(page: number): Buffer {
    return this.#bytesOf(this.#load(page, false));
  }

  /** Returns the CRC-32 of the CRC-32s of some pages, continuing from `sum`. */
  sum(first: number, count: number, sum: number): number {
    const sums = Uint32Array.from({ length: count }, (_, at) =>
      pageChecksum(this.view(first + at)),
    );
    return checksum(new Uint8Array(sums.buffer), sum);
  }

  /** Applies changed bytes to the pages up to `last`. @throws {QuorliteError} `corrupt` */
  change(body: Uint8Array, last: number): void {
    if (!isBody(body, Infinity)) throw new QuorliteError('corrupt', 'its pages are malformed');
    const reader = new BodyReader(body);
    while (!reader.isAtEnd && reader.next() && reader.page <= last) {
      const slot = this.#edit(reader.page, reader.isNew);
      reader.apply(this.#chunkOf(slot), (slot % CHUNK_SLOTS) * PAGE_BYTES);
    }
  }

  /** Keeps a body for a later `change`, beside this file. @throws {QuorliteError} `disk-full` */
  setAside(body: Uint8Array): SpooledBytes {
    this.#checkKept();
    accountOf(this.#disk).requireRoom(this.path, body.length, 'copy');
    return this.#spool.add(body);
  }

  /** Returns a body of `setAside`, and frees its space. */
  takeBack(body: SpooledBytes): Uint8Array {
    this.#checkKept();
    const bytes = body.read();
    body.release();
    return bytes;
  }

  /** Replaces a page, or adds it. */
  write(page: number, bytes: Uint8Array): void {
    this.#bytesOf(this.#edit(page, true)).set(bytes);
    this.pageCount = Math.max(this.pageCount, page);
  }

  /** Takes the size from page 1, at the end of a transaction. Yields after each step. */
  *commit(): Generator<void> {
    const pageCount = this.#chunkOf(this.#load(1, false)).readUInt32BE(PAGE_BYTES + PAGE_COUNT_AT);
    yield* this.resize(pageCount);
  }

  /** Sets the number of pages. Yields after each step. */
  *resize(pageCount: number): Generator<void> {
    // If the database grows again, a page that no entry writes must consist of zeros.
    for (let page = pageCount + 1; page <= this.pageCount; page++) {
      this.#edit(page, true);
      yield;
    }
    this.pageCount = pageCount;
  }

  /** Writes the cached pages to the file, which may then be longer than the database. */
  flush(): void {
    this.#checkKept();
    for (let slot = 0; slot < SLOTS; slot++) this.#save(slot);
  }

  [Symbol.dispose](): void {
    if (this.#hasGivenWay) return;
    this.releaseRoom();
    this.#expendable?.all.delete(this);
    // A late write must not reserve room again.
    this.#expendable = null;
    this.#file.close();
    this.#spool[Symbol.dispose]();
    if (this.#disk.exists(this.path)) this.#disk.remove(this.path);
  }

  #checkKept(): void {
    if (!this.#hasGivenWay) return;
    const text = 'the disk has filled, so the node has deleted its temporary copy of that moment';
    throw new QuorliteError('disk-full', `${text}. Free some space, and try again`);
  }

  /** An earlier state can be much larger than the present one, from which its size was guessed. */
  #checkGrowth(bytes: number): void {
    const expendable = this.#expendable;
    if (expendable === null || bytes < expendable.checkedBytes + CHECK_EVERY_BYTES) return;
    this.#room.renew(bytes - this.#fileBytes);
    expendable.checkedBytes = bytes;
  }

  #sync(): void {
    const earlier = this.#synced;
    this.#unsyncedBytes = 0;
    this.#isSyncing = true;
    this.#synced = new Promise((resolve) => {
      this.#file.syncSoon((error) => {
        this.#isSyncing = false;
        resolve(error ?? earlier);
      });
    });
  }

  #edit(page: number, isNew: boolean): number {
    const slot = this.#load(page, isNew);
    this.#isDirty[slot] = 1;
    return slot;
  }

  /** Returns the slot of a page. */
  #load(page: number, isNew: boolean): number {
    this.#checkKept();
    const slot = page % SLOTS;
    if (this.#pages[slot] === page && !isNew) return slot;
    if (this.#pages[slot] !== page) this.#save(slot);
    const bytes = this.#bytesOf(slot);
    const lazy = this.#lazy;
    this.#pages[slot] = page;
    if (isNew) bytes.fill(0);
    else if (lazy === null || lazy.written.has(page))
      bytes.fill(0, this.#ahead.read(bytes, (page - 1) * PAGE_BYTES));
    else if (page <= lazy.source.pageCount) lazy.source.read(page, bytes, 0);
    else bytes.fill(0);
    return slot;
  }

  #chunkOf(slot: number): Buffer {
    return (this.#chunks[Math.floor(slot / CHUNK_SLOTS)] ??= Buffer.alloc(
      CHUNK_SLOTS * PAGE_BYTES,
    ));
  }

  #bytesOf(slot: number): Buffer {
    const start = (slot % CHUNK_SLOTS) * PAGE_BYTES;
    return this.#chunkOf(slot).subarray(start, start + PAGE_BYTES);
  }

  #save(slot: number): void {
    if (this.#isDirty[slot] === 0) return;
    const page = this.#pages[slot] ?? 0;
    this.fill(page, this.#bytesOf(slot));
    this.#lazy?.written.add(page);
    this.#isDirty[slot] = 0;
  }
}
