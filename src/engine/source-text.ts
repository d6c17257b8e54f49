import type { Instance } from './instance.ts';

/** A buffer larger than this is freed once its SQL text has been prepared. */
const KEPT_BYTES_MAX = 64 * 1024;

/**
 * The SQL text being prepared, as SQLite reads it. A script is copied to the heap once, not once
 * per statement. Lone surrogates become U+FFFD.
 */
export class SourceText {
  readonly #instance: Instance;
  #buffer = 0;
  #capacity = 0;
  /** `#text.slice(#from)` is stored at the heap address `#at`; 0 if no text is stored. */
  #text = '';
  #from = 0;
  #at = 0;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  /** Returns the heap address of `text.slice(from)`, stored as a zero-terminated C string. */
  place(text: string, from: number): number {
    if (this.#at !== 0 && from === this.#from && text === this.#text) return this.#at;
    const rest = text.slice(from);
    const bytes = Buffer.byteLength(rest) + 1;
    if (bytes > this.#capacity) this.#reserve(bytes);
    const { buffer } = this.#instance.heap;
    buffer[this.#buffer + buffer.write(rest, this.#buffer)] = 0;
    this.#text = text;
    this.#from = from;
    this.#at = this.#buffer;
    return this.#at;
  }

  /**
   * Advances to `address`, the end of a statement, and returns its character offset in the text.
   */
  advance(address: number): number {
    const { heap } = this.#instance;
    if (heap.bytes[address] === 0) {
      const end = this.#text.length;
      this.release();
      return end;
    }
    this.#from += heap.text(this.#at, address - this.#at).length;
    this.#at = address;
    return this.#from;
  }

  /** Discards the text, and frees the buffer if it is large. */
  release(): void {
    this.#text = '';
    this.#at = 0;
    if (this.#capacity > KEPT_BYTES_MAX) this.free();
  }

  /** Frees the buffer. */
  free(): void {
    this.#at = 0;
    this.#instance.c.free(this.#buffer);
    this.#buffer = 0;
    this.#capacity = 0;
  }

  #reserve(bytes: number): void {
    this.free();
    const capacity = Math.max(bytes, 1024);
    this.#buffer = this.#instance.allocate(capacity);
    this.#capacity = capacity;
  }
}
