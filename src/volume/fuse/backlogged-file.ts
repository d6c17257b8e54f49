/**
 * A scratch file gets bytes whose write has long returned, or whose call cannot be undone. So what
 * a full disk refuses stays in memory, as the file's *backlog*.
 *
 * - A block of the backlog is whole and current. The disk has all other bytes.
 * - A write that fails may have reached the disk in part, but only within its own range.
 */

import fs from 'node:fs';

import { type RawFile, rawFileOf } from './buffered-file.ts';
import { hasRoomFor, waitForRoom } from './full-disk.ts';

const BLOCK_BYTES = 4096;

/** A file on a disk that may be full. Its size on the disk means nothing. */
export class BackloggedFile implements RawFile {
  readonly #open: () => number;
  readonly #disk: RawFile;
  readonly #onBacklog: () => void;
  /** By their positions. */
  readonly #blocks = new Map<number, Buffer>();
  /** A full disk may have no inode for the file. */
  #exists = false;

  /**
   * `open` returns the descriptor, and makes the file at first. `onBacklog` follows each write that
   * the disk has refused.
   */
  constructor(open: () => number, onBacklog: () => void) {
    this.#open = open;
    this.#disk = rawFileOf(() => this.#descriptor());
    this.#onBacklog = onBacklog;
  }

  get backlogBytes(): number {
    return this.#blocks.size * BLOCK_BYTES;
  }

  read(into: Buffer, position: number): void {
    if (this.#exists) this.#disk.read(into, position);
    else into.fill(0);
    if (this.#blocks.size === 0) return;
    for (const start of blockStartsOf(position, into))
      this.#blocks
        .get(start)
        ?.copy(into, Math.max(0, start - position), Math.max(0, position - start));
  }

  write(data: Uint8Array, position: number): void {
    const isWritten = hasRoomFor(() => this.#disk.write(data, position));
    if (isWritten && this.#blocks.size === 0) return;
    for (const start of blockStartsOf(position, data)) {
      const block = isWritten ? this.#blocks.get(start) : this.#keepBlock(start);
      const part = data.subarray(Math.max(0, start - position), start + BLOCK_BYTES - position);
      block?.set(part, Math.max(0, position - start));
    }
    if (!isWritten) this.#onBacklog();
  }

  /** Deletes the bytes from `size` on. */
  cut(size: number): void {
    // Only a file system that copies on write needs room for this.
    if (this.#exists) waitForRoom(() => fs.ftruncateSync(this.#descriptor(), size));
    for (const [start, block] of this.#blocks)
      if (start >= size) this.#blocks.delete(start);
      else if (start + BLOCK_BYTES > size) block.fill(0, size - start);
  }

  /** Makes the file, and writes its backlog. @throws the system's error, with the rest kept */
  writeBacklog(): void {
    this.#descriptor();
    for (const [start, block] of this.#blocks) {
      this.#disk.write(block, start);
      this.#blocks.delete(start);
    }
  }

  #keepBlock(start: number): Buffer {
    const known = this.#blocks.get(start);
    if (known !== undefined) return known;
    const block = Buffer.alloc(BLOCK_BYTES);
    this.read(block, start);
    this.#blocks.set(start, block);
    return block;
  }

  #descriptor(): number {
    const descriptor = this.#open();
    this.#exists = true;
    return descriptor;
  }
}

/** Yields the positions of the blocks that `bytes` touch at `position`. */
function* blockStartsOf(position: number, bytes: Uint8Array): Iterable<number> {
  const first = position - (position % BLOCK_BYTES);
  for (let start = first; start < position + bytes.length; start += BLOCK_BYTES) yield start;
}
