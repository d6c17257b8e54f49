import type { Contents } from './contents.ts';
import type { Inode } from './inode.ts';
import type { ByteRange } from './ports.ts';
import { PIECE_BYTES, type Steps } from './protocol.ts';

/** The kernel's own reads reach this size only while a program reads a file in order. */
const SCAN_BYTES_LEAST = 65_536;

/** This many files can be scanned at a time. Each keeps at most `PIECE_BYTES`. */
const SCANS_MAX = 8;

/** The bytes that were last fetched of a file. */
interface Fetched {
  readonly position: number;
  readonly data: Uint8Array;
}

/**
 * Asks the store for twice as much each time while a stored file is read in order. The kernel
 * reads only 128 KiB ahead, and each question wakes the node.
 */
export class FileReadAhead {
  readonly #contents: Pick<Contents, 'read'>;
  readonly #scans = new Map<Inode, Fetched>();

  constructor(contents: Pick<Contents, 'read'>) {
    this.#contents = contents;
  }

  /** Returns bytes that the caller must not change. */
  *read(inode: Inode, { position, length }: ByteRange): Steps<Uint8Array> {
    const last = this.#scans.get(inode);
    let wanted = length;
    if (last !== undefined && position >= last.position) {
      const start = position - last.position;
      if (start + length <= last.data.length) return last.data.subarray(start, start + length);
      if (start <= last.data.length)
        wanted = Math.max(length, Math.min(2 * last.data.length, PIECE_BYTES));
    }
    // If the bytes ahead are damaged, the kernel's next attempt reads only what it needs.
    if (wanted > length) this.#scans.delete(inode);
    const data = yield* this.#contents.read(inode, { position, length: wanted });
    const mayGoOn = data.length >= SCAN_BYTES_LEAST && position + length < inode.size;
    if (mayGoOn) this.#keep(inode, { position, data });
    return data.subarray(0, length);
  }

  /** Call it before a program changes the bytes or the size of a file. */
  forget(inode: Inode): void {
    this.#scans.delete(inode);
  }

  #keep(inode: Inode, fetched: Fetched): void {
    this.#scans.delete(inode);
    const [oldest = inode] = this.#scans.keys();
    if (this.#scans.size === SCANS_MAX) this.#scans.delete(oldest);
    this.#scans.set(inode, fetched);
  }
}
