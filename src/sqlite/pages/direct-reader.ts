/**
 * Reads the pages of a snapshot from `main.db` in another process than the node's. That saves a
 * call to the node for each. A page is used only if all of this holds:
 *
 * - The node has said that the file with a certain stamp has the page as the snapshot sees it, and
 *   no commit up to the current snapshot has changed it.
 * - The file still has that stamp after the read. A checkpoint changes the stamp before it
 *   overwrites any other page, so this needs no lock, and does not rely on checksums to differ.
 * - The page has the checksum that the node gave.
 */

import type { DiskFile } from '../../base/disk/disk.ts';
import { PAGE_BYTES } from './base-file.ts';
import { COUNTER_AT } from './first-page.ts';
import { pageChecksum } from './page-checksum.ts';
import { ReadAhead } from './read-ahead.ts';

/** Block n has the checksums of this many pages, from page `n * BLOCK_PAGES` on. */
export const BLOCK_PAGES = 1024;

/** Which pages of a snapshot are in the file, for as long as that has `stamp`. */
export interface ChecksumBlock {
  readonly path: string;
  readonly stamp: number;
  /** The checksum of each page, or 0 if it must come from the node. */
  readonly sums: Uint32Array;
}

/** The pages whose checksums do not hold for a new snapshot. */
export type StalePages = readonly number[] | 'all';

type ReadOnlyFile = Pick<DiskFile, 'read' | 'close'>;

/** What a `DirectReader` needs. */
export interface DirectReaderPorts {
  /** Asks the node for a block of the current snapshot. Null if it has no `main.db`. */
  readonly block: (number: number) => ChecksumBlock | null;
  readonly open: (path: string) => ReadOnlyFile;
}

/** One connection's reader. Call `forget` for each new snapshot, and with `all` at the end. */
export class DirectReader {
  readonly #ports: DirectReaderPorts;
  readonly #blocks = new Map<number, Uint32Array>();
  #file: StampedFile | 'closed' | 'unavailable' = 'closed';

  constructor(ports: DirectReaderPorts) {
    this.#ports = ports;
  }

  /** Fills `into` with a page. If it returns false, the page must come from the node. */
  read(page: number, into: Uint8Array): boolean {
    const number = Math.floor(page / BLOCK_PAGES);
    const sum = (this.#blocks.get(number) ?? this.#fetch(number))?.[page % BLOCK_PAGES];
    if (typeof this.#file === 'string' || sum === 0) return false;
    if (this.#file.readPage(page, into)) return pageChecksum(into) === sum;
    this.forget('all');
    return false;
  }

  /** With `all`, this also closes the file. */
  forget(stale: StalePages): void {
    if (stale === 'all') {
      if (typeof this.#file !== 'string') this.#file.close();
      this.#file = 'closed';
      this.#blocks.clear();
      return;
    }
    for (const page of stale) {
      const sums = this.#blocks.get(Math.floor(page / BLOCK_PAGES));
      if (sums !== undefined) sums[page % BLOCK_PAGES] = 0;
    }
  }

  /** Gets a block, and opens its file. Returns null if that is unavailable. */
  #fetch(number: number): Uint32Array | null {
    if (this.#file === 'unavailable') return null;
    const block = this.#ports.block(number);
    if (this.#file === 'closed' || this.#file.stamp !== block?.stamp) {
      this.forget('all');
      this.#file = block === null ? 'unavailable' : this.#open(block);
    }
    if (block === null || this.#file === 'unavailable') return null;
    this.#file.dropReadAhead();
    this.#blocks.set(number, block.sums);
    return block.sums;
  }

  #open({ path, stamp }: ChecksumBlock): StampedFile | 'unavailable' {
    try {
      const file = new StampedFile(this.#ports.open(path), stamp);
      if (file.readPage(1, new Uint8Array(PAGE_BYTES))) return file;
      file.close();
    } catch {
      // The process may lack the right to read the data directory, or a free descriptor.
    }
    return 'unavailable';
  }
}

/** An open `main.db` that gives pages only while it has one stamp. */
class StampedFile {
  readonly stamp: number;
  readonly #file: ReadOnlyFile;
  readonly #ahead: ReadAhead;
  readonly #changes = { writeSequence: 0 };
  readonly #found = Buffer.alloc(4);

  constructor(file: ReadOnlyFile, stamp: number) {
    this.stamp = stamp;
    this.#file = file;
    this.#ahead = new ReadAhead({ read: this.#read.bind(this) }, this.#changes);
  }

  /** Returns false if the stamp has changed, or the page cannot be read. */
  readPage(page: number, into: Uint8Array): boolean {
    return this.#ahead.read(into, (page - 1) * PAGE_BYTES) === PAGE_BYTES;
  }

  /** Call for each new block. The checkpoint with this stamp may have written its pages since. */
  dropReadAhead(): void {
    this.#changes.writeSequence += 2;
  }

  close(): void {
    this.#file.close();
  }

  #read(into: Uint8Array, position: number): number {
    const found = this.#found;
    try {
      const length = this.#file.read(into, position);
      const hasStamp = this.#file.read(found, COUNTER_AT) === found.length;
      return hasStamp && found.readUInt32BE() === this.stamp ? length : 0;
    } catch {
      // The node reads the page instead, and reports the damage.
      return 0;
    }
  }
}
