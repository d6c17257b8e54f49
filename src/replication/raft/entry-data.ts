import { assert, must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';

/** Size of the first buffer for entry data. Each new buffer is twice as large, up to a maximum. */
const BUFFER_BYTES_MIN = 4_096;

/**
 * Maximum size of a buffer shared by several entries. An entry at least this large is not copied,
 * and stays in the buffer in which it arrived.
 */
const BUFFER_BYTES_MAX = 262_144;

/** A buffer that holds the data starting at byte position `start`. */
interface Part {
  readonly start: number;
  readonly buffer: Uint8Array;
}

/**
 * Packs the data of many log entries into each buffer. A separate buffer for every entry would cost
 * about 500 more bytes per entry. Positions are byte offsets from the beginning of the log.
 *
 * Written bytes are never modified, because pending disk writes and messages hold views of them.
 */
export class EntryData {
  readonly #parts: Part[] = [];
  #end = 0;
  /** The newest buffer is full when `#end` reaches this byte offset in the log. */
  #limit = 0;

  /** Adds data at the end. */
  append(data: Uint8Array): void {
    const { length } = data;
    if (this.#end + length > this.#limit) this.#parts.push(this.#makePart(data));
    const part = this.#parts.at(-1);
    if (part !== undefined && part.buffer !== data) part.buffer.set(data, this.#end - part.start);
    this.#end += length;
  }

  /** Returns the bytes from `start` to `end`, which must come from a single `append` call. */
  view(start: number, end: number): Uint8Array {
    if (start === end) return NO_BYTES;
    const part = this.#parts.findLast((other) => other.start <= start);
    const { buffer, start: first } = must(part, () => `The log has no data at byte ${start}`);
    return buffer.subarray(start - first, end - first);
  }

  /** Discards the data at and after position `end`. */
  truncate(end: number): void {
    assert(
      end <= this.#end,
      () => `Cannot truncate log data at byte ${end}: it ends at ${this.#end}`,
    );
    while ((this.#parts.at(-1)?.start ?? -1) >= end) this.#parts.pop();
    this.#end = end;
    this.#limit = end;
  }

  /** Releases the buffers that lie entirely before position `start`. */
  compact(start: number): void {
    const kept = this.#parts.findLastIndex((part) => part.start <= start);
    if (kept > 0) this.#parts.splice(0, kept);
  }

  #makePart(data: Uint8Array): Part {
    const start = this.#end;
    const { length } = data;
    const last = this.#parts.at(-1)?.buffer.length ?? 0;
    const size = Math.min(Math.max(BUFFER_BYTES_MIN, 2 * last), BUFFER_BYTES_MAX);
    const buffer = length < BUFFER_BYTES_MAX ? new Uint8Array(Math.max(size, length)) : data;
    this.#limit = start + buffer.length;
    return { start, buffer };
  }
}
