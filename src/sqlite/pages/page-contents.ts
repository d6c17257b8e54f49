import { PAGE_BYTES } from './base-file.ts';
import { SpillFile } from './spill-file.ts';

/** The storage of page contents, in a form that can be posted to other threads. */
export interface SharedContents {
  readonly memory: SharedArrayBuffer;
  readonly spillPath: string;
}

/**
 * Stores the contents of database pages in numbered slots, one page per slot. The first
 * `memorySlots` slots are in shared memory, and the rest are in a temporary file. A byte is
 * addressed by its *position*: the slot number times 4096, plus the offset in the page.
 */
export class PageContents {
  readonly memorySlots: number;
  /** The pages in memory, one after the other. */
  readonly bytes: Buffer;
  /** The file for pages that do not fit in memory. Its first page is slot number `memorySlots`. */
  readonly spill: SpillFile;

  constructor({ memory, spillPath }: SharedContents) {
    this.memorySlots = memory.byteLength / PAGE_BYTES;
    this.bytes = Buffer.from(memory, 0, memory.byteLength);
    this.spill = new SpillFile(spillPath);
  }

  /** Copies `length` bytes of a stored page, starting at `position`, to offset `at` of `into`. */
  read(position: number, length: number, into: Uint8Array, at: number): void {
    // `Buffer.copy` is twice as fast as `Uint8Array.set`, which copies shared memory word by word.
    if (position < this.bytes.length) this.bytes.copy(into, at, position, position + length);
    else this.spill.read(position - this.bytes.length, length, into, at);
  }
}
