import type { Heap, VirtualFile } from '../engine/files.ts';
import { SpillFile } from '../pages/spill-file.ts';

let count = 0;

/**
 * The first bytes of a file stay in memory. That is enough for the journal of a small transaction,
 * where creating a file would take longer than the transaction itself.
 */
const MEMORY_BYTES = 32_768;

/** A worker's file for sorts, temporary tables and journals. It never outlives the process. */
export class TemporaryFile implements VirtualFile {
  readonly #heap: Heap;
  readonly #start: Buffer = Buffer.alloc(MEMORY_BYTES);
  /** Holds the bytes that do not fit in `#start`. */
  readonly #file: SpillFile;
  #size = 0;

  /** The file is created in `directory` by the first write beyond `MEMORY_BYTES`. */
  constructor(heap: Heap, directory: string) {
    this.#heap = heap;
    this.#file = new SpillFile(`${directory}/temporary-${process.pid}-${count++}`);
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
    const near = nearOf(offset, available);
    if (near > 0) this.#start.copy(into, at, offset, offset + near);
    const far = available - near;
    if (far > 0) this.#file.read(offset + near - MEMORY_BYTES, far, into, at + near);
    return available;
  }

  write(from: number, length: number, offset: number): void {
    const { bytes } = this.#heap;
    const near = nearOf(offset, length);
    if (near > 0) this.#start.set(bytes.subarray(from, from + near), offset);
    const far = length - near;
    if (far > 0) this.#file.write(offset + near - MEMORY_BYTES, far, bytes, from + near);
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

  // Nothing to do: the file is private and need not survive a crash.
  sync(): void {}
  unlock(): void {}
  committed(): void {}
}

/** How many of `length` bytes from `offset` on are in memory. */
function nearOf(offset: number, length: number): number {
  return Math.max(0, Math.min(length, MEMORY_BYTES - offset));
}
