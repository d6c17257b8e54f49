/**
 * The *tail* of `main.db` is what lies after the last page of its checkpoint. A new page that must
 * leave the memory goes to its own place there, so the next checkpoint only has to sync it.
 * Invariants:
 *
 * - No stored state includes a page of the tail, so a crash or a rollback has nothing to undo.
 * - A place has one owner, a slot of `slots.ts`, and changes only after that has released it.
 * - The tail is neither written nor cut from the start of a checkpoint's writes until their end.
 * - Before a checkpoint writes a place or replaces the file, any other version leaves that place.
 * - A checkpoint syncs the pages that it takes over. If a sync has failed, it writes them again.
 *
 * The checksum of such a page is in `PageSums`, so all threads read it like any page of the file.
 */

import type { DiskFile } from '../../base/disk/disk.ts';
import { synced, type Task } from '../../base/disk/task.ts';
import { assert, must } from '../../base/pure/assert.ts';
import { PAGE_BYTES } from './base-file.ts';
import { pageChecksum } from './page-checksum.ts';
import type { PageSums } from './page-sums.ts';
import { SYNC_EVERY_BYTES } from './piece-writer.ts';

/** The places in the tail of one database's `main.db`, on the thread that writes the file. */
export class FileTail {
  /** Called when so much was written that `sync` is due. */
  onSyncDue: () => void = () => {};
  readonly #sums: PageSums;
  readonly #isCheckpointing: () => boolean;
  #file: DiskFile | null = null;
  /** The slot that owns each page after `#origin`, or 0. */
  #owners = new Int32Array(0);
  #origin = 0;
  #count = 0;
  /** `trim` gives back what the file has between its last page and this position. */
  #end = 0;
  #unsyncedBytes = 0;
  #isTrusted = true;

  constructor(sums: PageSums, isCheckpointing: () => boolean) {
    this.#sums = sums;
    this.#isCheckpointing = isCheckpointing;
  }

  /** The number of places that have an owner. A checkpoint may have taken some of them over. */
  get count(): number {
    return this.#count;
  }

  /** Whether `trim` will shorten the file, at the latest when no place has an owner. */
  get isTrimDue(): boolean {
    return this.#end > this.#sums.pageCount * PAGE_BYTES;
  }

  /** Switches to another `main.db`, with waste up to `end`. The owners lose their places. */
  use(file: DiskFile, end: number): void {
    this.#file = file;
    this.#end = end;
    this.#clear();
  }

  /** Lets `trim` give back the pages that the running checkpoint cuts off. */
  discardCutPages(): void {
    this.#end = Math.max(this.#end, this.#opened.size());
  }

  /** Whether `page` may be written now. */
  accepts(page: number): boolean {
    const { pageCount } = this.#sums;
    if (pageCount === 0 || page <= pageCount || this.#isCheckpointing()) return false;
    return this.#count === 0 || (page > this.#origin && this.ownerOf(page) === 0);
  }

  /**
   * Writes adjacent pages, which `accepts` has allowed. Call `own` for each of them next.
   *
   * @throws {QuorliteError} `disk`, `disk-full`
   */
  write(first: number, bytes: Uint8Array): void {
    const sums = this.#sums;
    const position = (first - 1) * PAGE_BYTES;
    this.#end = Math.max(this.#end, position + bytes.length);
    sums.begin();
    try {
      this.#opened.write(bytes, position);
      for (let at = 0; at < bytes.length; at += PAGE_BYTES)
        sums.set(first + at / PAGE_BYTES, pageChecksum(bytes.subarray(at, at + PAGE_BYTES)));
    } finally {
      sums.end();
    }
    const wasDue = this.#unsyncedBytes >= SYNC_EVERY_BYTES;
    this.#unsyncedBytes += bytes.length;
    if (!wasDue && this.#unsyncedBytes >= SYNC_EVERY_BYTES) this.onSyncDue();
  }

  /** Gives a written page to `slot`. Returns the checksum of the page. */
  own(page: number, slot: number): number {
    assert(this.accepts(page), () => `Page ${page} has no free place after the end of main.db`);
    if (this.#count === 0) this.#origin = this.#sums.pageCount;
    const at = page - this.#origin;
    if (at >= this.#owners.length) {
      const larger = new Int32Array(2 * at);
      larger.set(this.#owners);
      this.#owners = larger;
    }
    this.#owners[at] = slot;
    this.#count++;
    return this.#sums.get(page);
  }

  /** Returns the slot that owns the place of `page`, or 0. */
  ownerOf(page: number): number {
    return this.#owners[page - this.#origin] ?? 0;
  }

  /** Frees the place of `page`, unless `slot` has lost it to `use`. */
  release(page: number, slot: number): void {
    if (this.ownerOf(page) !== slot) return;
    this.#owners[page - this.#origin] = 0;
    this.#count--;
    if (this.#count === 0) this.#clear();
  }

  /** Yields the pages up to `last` that have an owner. Owners may leave meanwhile. */
  *pagesThrough(last: number): Generator<number> {
    for (let page = this.#origin + 1; page <= last && this.#count > 0; page++)
      if (this.ownerOf(page) !== 0) yield page;
  }

  /** Whether a sync of the file will make the owner's version of `page` durable. */
  isWritten(page: number): boolean {
    return this.#isTrusted && this.ownerOf(page) !== 0;
  }

  /** Call it when a sync of the file may have failed, after which the kernel drops the data. */
  distrust(): void {
    if (this.#count > 0) this.#isTrusted = false;
  }

  /** Keeps the checkpoint's sync short. During a checkpoint, it could hide an error from that. */
  *sync(): Task<void> {
    this.#unsyncedBytes = 0;
    try {
      yield synced(this.#opened);
    } catch (error) {
      this.distrust();
      throw error;
    }
  }

  /** Shortens a tail without owners by at most `bytesMax`. Returns whether it has. */
  trim(bytesMax: number): boolean {
    if (!this.isTrimDue || this.#count > 0 || this.#isCheckpointing()) return false;
    const pagesEnd = this.#sums.pageCount * PAGE_BYTES;
    // A write that has failed may not have reached `#end`.
    const file = this.#opened;
    const size = file.size();
    const end = Math.max(pagesEnd, Math.min(this.#end, size) - bytesMax);
    this.#end = end > pagesEnd ? end : 0;
    assert(file.truncate !== undefined, () => 'The disk of a database cannot shorten files');
    if (end < size) file.truncate(end);
    return true;
  }

  /** Call it when the file is closed. A later `trim` then does nothing. */
  close(): void {
    this.#file = null;
    this.#end = 0;
  }

  get #opened(): DiskFile {
    return must(this.#file, () => 'There is no main.db');
  }

  #clear(): void {
    this.#owners = new Int32Array(0);
    this.#count = 0;
    this.#isTrusted = true;
  }
}
