import { LOOP_BYTES_MAX } from '../../base/pure/bytes.ts';
import type { Heap } from './files.ts';
import { WASM_PAGE_BYTES } from './webassembly.ts';

/** The initial memory that SQLite's module requires. Untouched pages take no physical memory. */
const INITIAL_BYTES = 8 * 1024 * 1024;

/** Maximum heap size that SQLite's module allows: 2 GiB, half of the 32-bit address space. */
const LIMIT_BYTES = 2 ** 31;

/** The heap grows by a quarter at a time, but by at most this many bytes. */
const GROWTH_MAX = 64 * 1024 * 1024;

/** The memory of one SQLite instance. Its typed array views are recreated whenever it grows. */
export class GrowingHeap implements Heap {
  readonly memory: WebAssembly.Memory;
  bytes: Uint8Array<ArrayBuffer> = new Uint8Array();
  /** The heap as a Buffer, for Node's functions that encode and decode text. */
  buffer: Buffer = Buffer.alloc(0);
  int32: Int32Array = new Int32Array();
  float64: Float64Array = new Float64Array();
  readonly #bytesMax: number;

  /** `bytesMax` is the heap's size limit. It must be at least 8 MiB, and is capped at 2 GiB. */
  constructor(bytesMax: number) {
    const pagesMax = Math.floor(Math.min(bytesMax, LIMIT_BYTES) / WASM_PAGE_BYTES);
    this.#bytesMax = pagesMax * WASM_PAGE_BYTES;
    const initial = INITIAL_BYTES / WASM_PAGE_BYTES;
    this.memory = new WebAssembly.Memory({ initial, maximum: pagesMax });
    this.#renewViews();
  }

  /** Grows the heap to at least `bytes`. Returns false, and changes nothing, if it cannot. */
  grow(bytes: number): boolean {
    if (bytes > this.#bytesMax) return false;
    const now = this.bytes.length;
    const wanted = Math.min(this.#bytesMax, Math.max(bytes, now + Math.min(now / 4, GROWTH_MAX)));
    try {
      this.memory.grow(Math.ceil((wanted - now) / WASM_PAGE_BYTES));
    } catch {
      // The system is out of memory. Report it as if the heap had reached its size limit.
      return false;
    }
    this.#renewViews();
    return true;
  }

  /** Reads the 32-bit integer or pointer that is stored at `address`. */
  word(address: number): number {
    return this.int32[address >> 2] ?? 0;
  }

  /** Writes a 64-bit integer, exact up to 2^53. */
  setInt64(address: number, value: number): void {
    this.int32[address >> 2] = value | 0;
    this.int32[(address >> 2) + 1] = Math.floor(value / 2 ** 32);
  }

  /** Writes `text` as UTF-8, and returns the number of bytes. The caller must have the room. */
  writeText(text: string, address: number): number {
    if (text.length > LOOP_BYTES_MAX) return this.buffer.write(text, address);
    const { bytes } = this;
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code >= 0x80) return this.buffer.write(text, address);
      bytes[address + at] = code;
    }
    return text.length;
  }

  /** The UTF-8 text of `length` bytes at `address`. */
  text(address: number, length: number): string {
    return this.buffer.toString('utf8', address, address + length);
  }

  /** The text from `address` to the next zero byte. */
  cString(address: number): string {
    return this.text(address, this.bytes.indexOf(0, address) - address);
  }

  /** Like `cString`, but returns null for the address 0. */
  cStringOrNull(address: number): string | null {
    return address === 0 ? null : this.cString(address);
  }

  #renewViews(): void {
    const { buffer } = this.memory;
    this.bytes = new Uint8Array(buffer);
    this.buffer = Buffer.from(buffer);
    this.int32 = new Int32Array(buffer);
    this.float64 = new Float64Array(buffer);
  }
}
