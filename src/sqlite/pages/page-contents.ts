import { QuorliteError } from '../../base/pure/errors.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import { FRAME, type SharedFrames, viewOf } from './frames.ts';
import { pageChecksum } from './page-checksum.ts';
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
 * `memorySlots` slots has a frame while it is in use, and each of the rest has room in a
 * temporary file. That room stays unwritten while the content is in the tail of `main.db`. A
 * byte is addressed by its *position*: the slot number times 4096, plus the offset in the page.
 */
export class PageContents {
  readonly memorySlots: number;
  /** The file for pages that do not fit in memory. Its first page is slot number `memorySlots`. */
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
    const page = this.#index.tailPage(slot);
    if (page !== 0) {
      const isIntact = this.#readTail(page);
      // Before its place is overwritten, a page moves to the temporary file.
      const hasMoved = this.#index.tailPage(slot) === 0;
      if (!hasMoved && isIntact) return spilledPage;
      if (!hasMoved) throw changedOnDisk('the end of main.db');
    }
    this.spill.read((slot - this.memorySlots) * PAGE_BYTES, PAGE_BYTES, spilledPage, 0);
    if (pageChecksum(spilledPage) === this.#index.sum(slot)) return spilledPage;
    throw changedOnDisk('its temporary file');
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
