import type { ByteRange } from '../core/ports.ts';

/** Holds the journal of a usual transaction. */
const CAPACITY_LEAST = 32_768;

/** The bytes of a file in memory. What was never written reads as zeros. */
export class MemoryFile {
  /** All bytes from `#end` on are zeros. */
  #bytes = Buffer.alloc(0);
  #end = 0;

  /** The memory that it takes. */
  get capacity(): number {
    return this.#bytes.length;
  }

  /** Its bytes up to the last one that was written. */
  get content(): Uint8Array {
    return this.#bytes.subarray(0, this.#end);
  }

  /** Returns the capacity after a write that ends at `end`. */
  capacityFor(end: number): number {
    if (end <= this.capacity) return this.capacity;
    return Math.max(end, CAPACITY_LEAST, Math.ceil(1.5 * this.capacity));
  }

  /** Returns bytes that are valid until the next change. */
  view({ position, length }: ByteRange): Uint8Array {
    if (position + length <= this.capacity)
      return this.#bytes.subarray(position, position + length);
    const bytes = Buffer.allocUnsafe(length);
    const count = position < this.capacity ? this.#bytes.copy(bytes, 0, position) : 0;
    return bytes.fill(0, count);
  }

  write(position: number, data: Uint8Array): void {
    const end = position + data.length;
    if (end > this.capacity) {
      const grown = Buffer.alloc(this.capacityFor(end));
      grown.set(this.content);
      this.#bytes = grown;
    }
    this.#bytes.set(data, position);
    this.#end = Math.max(this.#end, end);
  }

  /** Deletes the bytes from `size` on. */
  cut(size: number): void {
    if (size >= this.#end) return;
    this.#bytes.fill(0, size, this.#end);
    this.#end = size;
  }
}
