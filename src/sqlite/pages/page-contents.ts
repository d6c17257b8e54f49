import { QuorliteError } from '../../base/pure/errors.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import { FRAME, type SharedFrames, viewOf } from './frames.ts';
import { pageChecksum } from './page-checksum.ts';
import type { PageIndex } from './page-index.ts';
import { SpillFile } from './spill-file.ts';
import { FRAME_BYTES, FRAME_HEADER_BYTES, frameOffset } from './sqlite-wal.ts';

/** Reads of whole frames are adjacent, which lets `SpillFile` read ahead. */
const spilledFrame = Buffer.allocUnsafeSlow(FRAME_BYTES);
const spilledPage = spilledFrame.subarray(FRAME_HEADER_BYTES);

/** The storage of page contents, in a form that can be posted to other threads. */
export interface SharedContents {
  readonly frames: SharedFrames;
  readonly memorySlots: number;
  readonly spillPath: string;
}

/**
 * Stores the contents of database pages in numbered slots, one page per slot. Each of the first
 * `memorySlots` slots has a frame while it is in use, and each of the rest has a place in a
 * temporary file or in the tail of `main.db`. A byte is addressed by its *position*: the slot
 * number times 4096, plus the offset in the page.
 */
export class PageContents {
  readonly memorySlots: number;
  /** The file for pages that do not fit in memory. */
  readonly spill: SpillFile;
  readonly #frames: { bytes: Buffer<SharedArrayBuffer> };
  readonly #index: PageIndex;
  readonly #base: BaseFile;

  constructor(
    { frames, memorySlots, spillPath }: SharedContents,
    index: PageIndex,
    base: BaseFile,
  ) {
    this.#base = base;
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

  /** The files are not synced, so only the checksum shows that the disk has lost a write. */
  #readSpilled(slot: number): Buffer {
    const index = this.#index;
    for (;;) {
      const page = index.tailPage(slot);
      const place = index.place(slot);
      const isIntact = page === 0 ? this.#readPlace(place, index.sum(slot)) : this.#readTail(page);
      // Before its place is overwritten or cut off, a page moves to another.
      if (index.tailPage(slot) !== page || index.place(slot) !== place) continue;
      if (isIntact) return spilledPage;
      throw changedOnDisk(page === 0 ? 'its temporary file' : 'the end of main.db');
    }
  }

  #readPlace(place: number, sum: number): boolean {
    this.spill.read(frameOffset(place), FRAME_BYTES, spilledFrame, 0);
    return pageChecksum(spilledPage) === sum;
  }

  #readTail(page: number): boolean {
    try {
      this.#base.read(page, spilledPage, 0);
      return true;
    } catch (error) {
      if (error instanceof DamagedPage) return false;
      throw error;
    }
  }
}

/** The error for a late use of pages whose frames may belong to another database by now. */
export function pagesClosed(): QuorliteError {
  return new QuorliteError('moved', 'Cannot use a page: the database was closed. Try again');
}

/** The journal has the page too, and a start takes it from there. */
function changedOnDisk(place: string): QuorliteError {
  const text = `Cannot read a page from ${place}: its bytes have changed`;
  return new QuorliteError('disk', `${text}. Check the disk, and restart the node`);
}
