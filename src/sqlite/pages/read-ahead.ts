import type { DiskFile } from '../../base/disk/disk.ts';
import { PAGE_BYTES } from './base-file.ts';
import type { PageSums } from './page-sums.ts';

/** The most that one call reads. More would not stay in the processor's cache until it is used. */
const AHEAD_BYTES_MAX = 32 * PAGE_BYTES;

/** A scan skips a few pages, such as those of indexes that grew at the same time as the table. */
const GAP_PAGES_MAX = 4;

/** Whether a page continues a scan, if it lies `distance` pages after the previous one. */
export function isNextInScan(distance: number): boolean {
  return distance > 0 && distance <= GAP_PAGES_MAX + 1;
}

/**
 * Reads pages of `main.db`. While they are asked for in ascending order, each call to the file
 * reads twice as much as the last. Other pages in between, as in a join, are read alone and do not
 * end that. What was read ahead is dropped as soon as the file changes.
 */
export class ReadAhead implements Pick<DiskFile, 'read'> {
  readonly #file: Pick<DiskFile, 'read'>;
  readonly #sums: Pick<PageSums, 'writeSequence'>;
  /** It grows with the reads, so that a small database takes little memory. */
  #buffer = Buffer.alloc(0);
  /** The part of the file that is in the buffer, and the write sequence before it was read. */
  #start = 0;
  #end = 0;
  #sequence = 0;
  /** The position of the last page that was read alone. A new scan may begin there. */
  #alone = 0;

  constructor(file: Pick<DiskFile, 'read'>, sums: Pick<PageSums, 'writeSequence'>) {
    this.#file = file;
    this.#sums = sums;
  }

  read(page: Uint8Array, position: number): number {
    const { writeSequence } = this.#sums;
    const isCurrent = writeSequence === this.#sequence && writeSequence % 2 === 0;
    if (!isCurrent || position < this.#start || position + PAGE_BYTES > this.#end) {
      const bytes = this.#bytesToRead(position);
      if (bytes === PAGE_BYTES || !this.#fill({ position, bytes, writeSequence })) {
        this.#alone = position;
        return this.#file.read(page, position);
      }
    }
    const from = position - this.#start;
    return this.#buffer.copy(page, 0, from, Math.min(from + PAGE_BYTES, this.#end - this.#start));
  }

  #bytesToRead(position: number): number {
    const held = this.#end - this.#start;
    if (held > 0 && isNextInScan((position - this.#end) / PAGE_BYTES + 1))
      return Math.min(2 * held, AHEAD_BYTES_MAX);
    return isNextInScan((position - this.#alone) / PAGE_BYTES) ? 2 * PAGE_BYTES : PAGE_BYTES;
  }

  /** Reads into the buffer. Returns false after an error. */
  #fill(read: { position: number; bytes: number; writeSequence: number }): boolean {
    const { position, bytes } = read;
    if (this.#buffer.length < bytes) this.#buffer = Buffer.allocUnsafeSlow(bytes);
    this.#start = position;
    this.#end = position;
    this.#sequence = read.writeSequence;
    try {
      this.#end += this.#file.read(this.#buffer.subarray(0, bytes), position);
    } catch {
      // A bad sector further on must not make this page unreadable. The caller reads it alone.
      return false;
    }
    return true;
  }
}
