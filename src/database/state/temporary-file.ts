import { SpillFile } from '../../sqlite/pages/spill-file.ts';
import type { Heap, VirtualFile } from '../../sqlite/wasm/files.ts';

/**
 * Up to this many bytes at the end of a temporary file are in memory. So the journal of a small
 * transaction needs no disk file, and the many small writes of a large one take few system calls.
 */
const TAIL_BYTES = 262_144;

/** The buffers of closed files. SQLite opens a journal for every transaction. */
const spares: Buffer[] = [];
const SPARES_MAX = 4;

/**
 * A temporary file that SQLite uses on a worker thread for sorts, temporary tables and journals.
 * The file never outlives the process.
 */
export class TemporaryFile implements VirtualFile {
  readonly #heap: Heap;
  /** The bytes from the offset `#tailAt` up to `#size`. The disk file has those before them. */
  #tail: Buffer = spares.pop() ?? Buffer.allocUnsafeSlow(TAIL_BYTES);
  #tailAt = 0;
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
    const onDisk = this.#bytesOnDisk(offset, available);
    if (onDisk > 0) this.#file.read(offset, onDisk, into, at);
    const start = offset - this.#tailAt;
    if (onDisk < available) this.#tail.copy(into, at + onDisk, start + onDisk, start + available);
    return available;
  }

  write(from: number, length: number, offset: number): void {
    const { bytes } = this.#heap;
    this.#extend(offset);
    let done = this.#bytesOnDisk(offset, length);
    if (done > 0) this.#file.write(offset, done, bytes, from);
    while (done < length) {
      if (offset + done === this.#tailAt + TAIL_BYTES) this.#writeTail();
      const start = offset + done - this.#tailAt;
      done += this.#tail.copy.call(bytes, this.#tail, start, from + done, from + length);
      this.#size = Math.max(this.#size, offset + done);
    }
  }

  truncate(size: number): void {
    this.#extend(size);
    this.#size = size;
    this.#tailAt = Math.min(this.#tailAt, size);
    this.#file.trim(this.#tailAt, Infinity);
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
    if (this.#tail.length > 0 && spares.length < SPARES_MAX) spares.push(this.#tail);
    this.#tail = Buffer.alloc(0);
  }

  // These methods do nothing, because the file is not shared and need not survive a crash.
  sync(): void {}
  unlock(): void {}
  committed(): void {}

  /** Returns how many of the `length` bytes at `offset` lie before the tail. */
  #bytesOnDisk(offset: number, length: number): number {
    return Math.max(0, Math.min(length, this.#tailAt - offset));
  }

  /** Appends zeros until the file has at least `size` bytes. */
  #extend(size: number): void {
    while (this.#size < size) {
      if (this.#size === this.#tailAt + TAIL_BYTES) this.#writeTail();
      const end = Math.min(size, this.#tailAt + TAIL_BYTES);
      this.#tail.fill(0, this.#size - this.#tailAt, end - this.#tailAt);
      this.#size = end;
    }
  }

  /** Moves the full tail to the disk. */
  #writeTail(): void {
    this.#file.write(this.#tailAt, TAIL_BYTES, this.#tail, 0);
    this.#tailAt += TAIL_BYTES;
  }
}
