import { checksum } from '../../base/disk/crc.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { PAGE_BYTES } from './base-file.ts';
import { FRAME, type SharedFrames, viewOf } from './frames.ts';
import type { PageIndex } from './page-index.ts';
import { SpillFile } from './spill-file.ts';

const spilledPage = Buffer.allocUnsafeSlow(PAGE_BYTES);

/** The storage of page contents, in a form that can be posted to other threads. */
export interface SharedContents {
  readonly frames: SharedFrames;
  readonly memorySlots: number;
  readonly spillPath: string;
}

/**
 * Stores the contents of database pages in numbered slots, one page per slot. Each of the first
 * `memorySlots` slots has a frame while it is in use, and the rest are in a temporary file. A byte
 * is addressed by its *position*: the slot number times 4096, plus the offset in the page.
 */
export class PageContents {
  readonly memorySlots: number;
  /** The file for pages that do not fit in memory. Its first page is slot number `memorySlots`. */
  readonly spill: SpillFile;
  readonly #frames: { bytes: Buffer<SharedArrayBuffer> };
  readonly #index: PageIndex;

  constructor({ frames, memorySlots, spillPath }: SharedContents, index: PageIndex) {
    this.memorySlots = memorySlots;
    this.spill = new SpillFile(spillPath);
    // A posted `Buffer` arrives as a plain array.
    this.#frames = Object.assign(frames, { bytes: viewOf(frames.bytes.buffer) });
    this.#index = index;
  }

  /** Copies `length` bytes of a stored page, starting at `position`, to offset `at` of `into`. */
  read(position: number, length: number, into: Uint8Array, at: number): void {
    const slot = Math.floor(position / PAGE_BYTES);
    if (slot >= this.memorySlots) {
      const offset = position % PAGE_BYTES;
      this.#readSpilled(slot).copy(into, at, offset, offset + length);
      return;
    }
    const frame = this.#index.frame(slot);
    if (frame === FRAME.zeros) throw pagesClosed();
    const start = position + (frame - slot) * PAGE_BYTES;
    const frames = this.#frames;
    if (start >= frames.bytes.length) frames.bytes = viewOf(frames.bytes.buffer);
    // `Buffer.copy` is twice as fast as `Uint8Array.set`, which copies shared memory word by word.
    frames.bytes.copy(into, at, start, start + length);
  }

  /** The file is never synced, so only the checksum shows that the disk has lost a write. */
  #readSpilled(slot: number): Buffer {
    this.spill.read((slot - this.memorySlots) * PAGE_BYTES, PAGE_BYTES, spilledPage, 0);
    if (checksum(spilledPage) === this.#index.sum(slot)) return spilledPage;
    const text = 'Cannot read a page from its temporary file: its bytes have changed';
    throw new QuorliteError('disk', `${text}. Check the disk, and restart the node`);
  }
}

/** The error for a late use of pages whose frames may belong to another database by now. */
export function pagesClosed(): QuorliteError {
  return new QuorliteError('moved', 'Cannot use a page: the database was closed. Try again');
}
