import type { DiskFile } from '../../base/disk/disk.ts';
import { PAGE_BYTES } from './base-file.ts';
import type { PageSums } from './page-sums.ts';

/** The most that one call reads. More would not stay in the processor's cache until it is used. */
const AHEAD_BYTES_MAX = 32 * PAGE_BYTES;

/** A scan skips a few pages, such as those of indexes that grew at the same time as the table. */
const GAP_BYTES_MAX = 4 * PAGE_BYTES;

/**
 * Reads pages of `main.db`. While they are asked for in ascending order, each call to the file
 * reads twice as much as the last. What was read ahead is dropped as soon as the file changes.
 */
export class ReadAhead implements Pick<DiskFile, 'read'> {
  readonly #file: Pick<DiskFile, 'read'>;
  readonly #sums: Pick<PageSums, 'writeSequence'>;
  readonly #buffer = Buffer.allocUnsafeSlow(AHEAD_BYTES_MAX);
  /** The part of the file that is in the buffer, and the write sequence before it was read. */
  #start = 0;
  #end = 0;
  #sequence = 0;

  constructor(file: Pick<DiskFile, 'read'>, sums: Pick<PageSums, 'writeSequence'>) {
    this.#file = file;
    this.#sums = sums;
  }

  read(page: Uint8Array, position: number): number {
    const { writeSequence } = this.#sums;
    const isCurrent = writeSequence === this.#sequence && writeSequence % 2 === 0;
    if (!isCurrent || position < this.#start || position + PAGE_BYTES > this.#end) {
      const isNext = position >= this.#end && position <= this.#end + GAP_BYTES_MAX;
      const wanted = isNext ? Math.min(2 * (this.#end - this.#start), AHEAD_BYTES_MAX) : 0;
      this.#start = position;
      this.#end = position;
      this.#sequence = writeSequence;
      this.#end += this.#fill(Math.max(wanted, PAGE_BYTES), position);
    }
    const from = position - this.#start;
    return this.#buffer.copy(page, 0, from, Math.min(from + PAGE_BYTES, this.#end - this.#start));
  }

  #fill(bytes: number, position: number): number {
    try {
      return this.#file.read(this.#buffer.subarray(0, bytes), position);
    } catch (error) {
      // A bad sector further on must not make this page unreadable.
      if (bytes === PAGE_BYTES) throw error;
      return this.#fill(PAGE_BYTES, position);
    }
  }
}
