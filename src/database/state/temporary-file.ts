import { SpillFile } from '../../sqlite/pages/spill-file.ts';
import type { Heap, VirtualFile } from '../../sqlite/wasm/files.ts';

/**
 * This many bytes at the start of a temporary file are kept in memory. That is enough for the
 * journal of a small transaction. Creating a disk file for such a journal would take longer than
 * the transaction itself.
 */
const MEMORY_BYTES = 65_536;

/**
 * A temporary file that SQLite uses on a worker thread for sorts, temporary tables and journals.
 * The file never outlives the process.
 */
export class TemporaryFile implements VirtualFile {
  readonly #heap: Heap;
  readonly #start: Buffer = Buffer.alloc(MEMORY_BYTES);
  /** The disk file that holds everything after the first `MEMORY_BYTES`. */
  readonly #file: SpillFile;
  #size = 0;

  /** A disk file is created in `directory` only when the data no longer fits in memory. */
  constructor(heap: Heap, directory: string) {
    this.#heap = heap;
    this.#file = new SpillFile(`${directory}/temporary`);
    this.#file.isPrivate = true;
  }

  read(to: number, length: number, offset: number): number {
    return this.copy(offset, length, this.#heap.bytes, to);
  }

  /**
   * Copies up to `length` bytes to position `at` of the buffer `into`. Returns the number copied.
   */
  copy(offset: number, length: number, into: Uint8Array, at: number): number {
    const available = Math.max(0, Math.min(length, this.#size - offset));
    const inMemory = bytesInMemory(offset, available);
    if (inMemory > 0) this.#start.copy(into, at, offset, offset + inMemory);
    const onDisk = available - inMemory;
    if (onDisk > 0) this.#file.read(offset + inMemory - MEMORY_BYTES, onDisk, into, at + inMemory);
    return available;
  }

  write(from: number, length: number, offset: number): void {
    const { bytes } = this.#heap;
    const inMemory = bytesInMemory(offset, length);
    if (inMemory > 0) this.#start.set(bytes.subarray(from, from + inMemory), offset);
    const onDisk = length - inMemory;
    if (onDisk > 0)
      this.#file.write(offset + inMemory - MEMORY_BYTES, onDisk, bytes, from + inMemory);
    this.#size = Math.max(this.#size, offset + length);
  }

  truncate(size: number): void {
    this.#size = size;
    this.#start.fill(0, Math.min(size, MEMORY_BYTES));
    this.#file.trim(Math.max(0, size - MEMORY_BYTES), Infinity);
  }

  size(): number {
    return this.#size;
  }

  lock(): boolean {
    return true;
  }

  pragma(): null {
    return null;
  }

  close(): void {
    this.#file.close();
  }

  // These methods do nothing, because the file is not shared and need not survive a crash.
  sync(): void {}
  unlock(): void {}
  committed(): void {}
}

/** Returns how many of the `length` bytes at `offset` lie in the in-memory part of the file. */
function bytesInMemory(offset: number, length: number): number {
  return Math.max(0, Math.min(length, MEMORY_BYTES - offset));
}
