import { assert, must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { lastWhere } from '../../base/pure/search.ts';
import { type LogBuffer, type LogMemory, unlimitedMemory } from './log-memory.ts';

/** Size of the first buffer. Each new one is twice the data of the last, up to a maximum. */
const BUFFER_BYTES_MIN = 4_096;

/**
 * Maximum size of a buffer shared by several entries. An entry at least this large stays in the
 * buffer in which it arrived, if it fills that part of it.
 */
const BUFFER_BYTES_MAX = 262_144;
const ADOPTED_SHARE_MIN = 7 / 8;

/** So many buffers fit into the node's limit, because each log leaves one partly empty. */
const BUFFERS_MIN = 512;

/** The objects of a part take about this much of V8's heap. */
const PART_OVERHEAD_BYTES = 768;

/** Holds `length` bytes from the position `start`. */
interface Part extends LogBuffer {
  readonly start: number;
  length: number;
  readonly bytes: Uint8Array;
}

/**
 * Packs the data of many log entries into each buffer. A separate buffer for every entry would cost
 * about 500 more bytes per entry. Positions are byte offsets from the beginning of the log.
 *
 * Written bytes are never modified, because pending disk writes and messages hold views of them.
 * At a limit of the memory, the oldest buffers go, but only those whose data the journal has.
 */
export class EntryData {
  /** A replaceable callback for when a buffer leaves the memory, which its views would prevent. */
  onUnloaded: () => void = () => {};
  /** The newest data, without gaps. */
  readonly #parts: Part[] = [];
  #memory: LogMemory;
  #memoryBytes = 0;
  #overheadBytes = 0;
  /** The journal has the data before this position. */
  #durableEnd = 0;
  #end = 0;
  /** The newest buffer is full when `#end` reaches this byte offset in the log. */
  #limit = 0;

  constructor(memory: LogMemory = unlimitedMemory()) {
    this.#memory = memory;
  }

  /** The result of the last `countOverhead`. */
  get overheadBytes(): number {
    return this.#overheadBytes;
  }

  /** Whether all data from position `start` on is in memory. */
  isLoadedFrom(start: number): boolean {
    return start >= (this.#parts[0]?.start ?? this.#end);
  }

  /** Counts the memory that the log takes beside its data, of which it has `indexBytes` itself. */
  countOverhead(indexBytes: number): void {
    const bytes = indexBytes + this.#parts.length * PART_OVERHEAD_BYTES;
    this.#memory.addOverhead(bytes - this.#overheadBytes);
    this.#overheadBytes = bytes;
  }

  /** Adds data at the end. */
  append(data: Uint8Array): void {
    const { length } = data;
    if (length === 0) return;
    if (this.#end + length > this.#limit) this.#addPart(data);
    const part = must(this.#parts.at(-1), () => 'The log has no buffer');
    if (part.bytes !== data) part.bytes.set(data, part.length);
    part.length += length;
    this.#end += length;
  }

  /**
   * Returns the bytes from `start` to `end`, which must come from a single `append` call, or null
   * if they have left the memory.
   */
  view(start: number, end: number): Uint8Array | null {
    if (start === end) return NO_BYTES;
    const part = this.#parts[this.#find(start)];
    return part?.bytes.subarray(start - part.start, end - part.start) ?? null;
  }

  /** Notes that the journal has the data before position `end`, which may now leave the memory. */
  setDurable(end: number): void {
    this.#durableEnd = end;
    if (this.#memory.isExceeded) this.#memory.makeRoom(0);
    this.#keepOwnLimit();
  }

  /** Discards the data at and after position `end`. */
  truncate(end: number): void {
    assert(
      end <= this.#end,
      () => `Cannot truncate log data at byte ${end}: it ends at ${this.#end}`,
    );
    for (const part of this.#parts.splice(this.#find(end - 1) + 1)) this.#forget(part);
    const newest = this.#parts.at(-1);
    if (newest !== undefined) newest.length = end - newest.start;
    this.#durableEnd = Math.min(this.#durableEnd, end);
    this.#end = end;
    this.#limit = end;
  }

  /** Releases the buffers that lie entirely before position `start`. */
  compact(start: number): void {
    const count = start === this.#end ? this.#parts.length : this.#find(start);
    for (const part of this.#parts.splice(0, count)) this.#forget(part);
    if (this.#parts.length === 0) this.#limit = this.#end;
  }

  /** Leaves the node's limit. */
  close(): void {
    for (const part of this.#parts) this.#forget(part);
    this.#memory.addOverhead(-this.#overheadBytes);
    this.#memory = unlimitedMemory();
  }

  /** Returns the place of the last part that starts at or before `position`, or -1. */
  #find(position: number): number {
    const parts = this.#parts;
    const last = parts.length - 1;
    const isBefore = (at: number): boolean => (parts[at]?.start ?? Infinity) <= position;
    return isBefore(last) ? last : lastWhere(-1, last, isBefore);
  }

  #addPart(data: Uint8Array): void {
    const { length } = data;
    const last = this.#parts.at(-1)?.length ?? 0;
    const sizeMax = Math.min(BUFFER_BYTES_MAX, this.#memory.limits.allBytes / BUFFERS_MIN);
    const size = Math.max(BUFFER_BYTES_MIN, Math.min(2 * last, Math.floor(sizeMax)));
    const isAdopted =
      length >= BUFFER_BYTES_MAX && length >= ADOPTED_SHARE_MIN * data.buffer.byteLength;
    const bytes = isAdopted ? data : new Uint8Array(Math.max(size, length));
    const { byteLength } = bytes.buffer;
    const unload = (): boolean => this.#unload(part);
    const part: Part = { start: this.#end, length: 0, bytes, unload };
    this.#memory.makeRoom(byteLength);
    this.#memory.add(part, byteLength);
    this.#memoryBytes += byteLength;
    this.#parts.push(part);
    this.#limit = this.#end + bytes.length;
  }

  /** The newest buffer stays, because the entries that are applied next are in it. */
  #keepOwnLimit(): void {
    while (this.#memoryBytes > this.#memory.limits.eachBytes && this.#parts.length > 1)
      if (this.#parts[0]?.unload() !== true) return;
  }

  #unload(part: Part): boolean {
    if (part.start + part.length > this.#durableEnd) return false;
    assert(part === this.#parts[0], () => `The log has data before its byte ${part.start}`);
    this.#parts.shift();
    if (this.#parts.length === 0) this.#limit = this.#end;
    this.#forget(part);
    this.onUnloaded();
    return true;
  }

  #forget(part: Part): void {
    this.#memoryBytes -= this.#memory.remove(part);
  }
}
