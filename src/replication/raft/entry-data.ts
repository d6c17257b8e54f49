import { assert, must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { SpooledBytes } from '../../base/pure/spooled.ts';

/** Size of the first buffer for entry data. Each new buffer is twice as large, up to a maximum. */
const BUFFER_BYTES_MIN = 4_096;

/**
 * Maximum size of a buffer shared by several entries. An entry at least this large is not copied,
 * and stays in the buffer in which it arrived.
 */
const BUFFER_BYTES_MAX = 262_144;

/**
 * Takes the oldest data of a long log. No checkpoint can shorten a log in the middle of a
 * transaction, and a transaction of a volume can be as large as its database.
 */
export interface LogSpool {
  /** How much of one log stays in memory. */
  readonly memoryBytes: number;
  /** Returns null if the disk cannot take the bytes. */
  add(bytes: Uint8Array): SpooledBytes | null;
}

/** Holds the data starting at byte position `start`. */
interface Part {
  readonly start: number;
  buffer: Uint8Array | SpooledBytes;
}

/**
 * Packs the data of many log entries into each buffer. A separate buffer for every entry would cost
 * about 500 more bytes per entry. Positions are byte offsets from the beginning of the log.
 *
 * Written bytes are never modified, because pending disk writes and messages hold views of them.
 */
export class EntryData {
  readonly #parts: Part[] = [];
  readonly #spool: LogSpool | null;
  /** The parts whose buffers are in memory, oldest first, and the size of those. */
  readonly #inMemory = new Map<Part, Uint8Array>();
  #memoryBytes = 0;
  /** The spooled part that was read last. The next entry is likely to be in it too. */
  #loaded: { readonly part: Part; readonly bytes: Uint8Array } | null = null;
  #end = 0;
  /** The newest buffer is full when `#end` reaches this byte offset in the log. */
  #limit = 0;

  constructor(spool: LogSpool | null = null) {
    this.#spool = spool;
  }

  /** Whether `view` may have to read a file. */
  get hasSpooled(): boolean {
    return this.#inMemory.size < this.#parts.length;
  }

  /** Adds data at the end. */
  append(data: Uint8Array): void {
    const { length } = data;
    if (length === 0) return;
    if (this.#end + length > this.#limit) this.#addPart(data);
    const part = must(this.#parts.at(-1), () => 'The log has no buffer');
    if (part.buffer !== data) this.#bytesOf(part).set(data, this.#end - part.start);
    this.#end += length;
  }

  /** Like `append`, and releases the bytes when they leave the log. */
  appendSpooled(buffer: SpooledBytes): void {
    this.#parts.push({ start: this.#end, buffer });
    this.#end += buffer.length;
    this.#limit = this.#end;
  }

  /** Returns the bytes from `start` to `end`, which must come from a single `append` call. */
  view(start: number, end: number): Uint8Array {
    if (start === end) return NO_BYTES;
    const found = this.#parts.findLast((other) => other.start <= start);
    const part = must(found, () => `The log has no data at byte ${start}`);
    return this.#bytesOf(part).subarray(start - part.start, end - part.start);
  }

  /** Discards the data at and after position `end`. */
  truncate(end: number): void {
    assert(
      end <= this.#end,
      () => `Cannot truncate log data at byte ${end}: it ends at ${this.#end}`,
    );
    const kept = this.#parts.findLastIndex((part) => part.start < end) + 1;
    for (const part of this.#parts.splice(kept)) this.#release(part);
    this.#end = end;
    this.#limit = end;
  }

  /** Releases the buffers that lie entirely before position `start`. */
  compact(start: number): void {
    const kept = this.#parts.findLastIndex((part) => part.start <= start);
    if (kept > 0) for (const part of this.#parts.splice(0, kept)) this.#release(part);
  }

  /** Frees the temporary files. The data in them must not be read afterwards. */
  releaseSpooled(): void {
    for (const { buffer } of this.#parts) if ('release' in buffer) buffer.release();
  }

  #addPart(data: Uint8Array): void {
    const start = this.#end;
    const { length } = data;
    const last = this.#parts.at(-1)?.buffer.length ?? 0;
    const size = Math.min(Math.max(BUFFER_BYTES_MIN, 2 * last), BUFFER_BYTES_MAX);
    const buffer = length < BUFFER_BYTES_MAX ? new Uint8Array(Math.max(size, length)) : data;
    const part = { start, buffer };
    if (this.#spool !== null) this.#makeRoom(this.#spool);
    this.#limit = start + buffer.length;
    this.#parts.push(part);
    this.#inMemory.set(part, buffer);
    this.#memoryBytes += buffer.length;
  }

  /** Call it only when no part will get further data. */
  #makeRoom(spool: LogSpool): void {
    for (const [part, buffer] of this.#inMemory) {
      const spooled = this.#memoryBytes > spool.memoryBytes ? spool.add(buffer) : null;
      if (spooled === null) return;
      this.#release(part);
      part.buffer = spooled;
    }
  }

  #bytesOf(part: Part): Uint8Array {
    if (!('release' in part.buffer)) return part.buffer;
    if (this.#loaded?.part !== part) this.#loaded = { part, bytes: part.buffer.read() };
    return this.#loaded.bytes;
  }

  #release(part: Part): void {
    if (this.#loaded?.part === part) this.#loaded = null;
    if ('release' in part.buffer) part.buffer.release();
    if (this.#inMemory.delete(part)) this.#memoryBytes -= part.buffer.length;
  }
}
