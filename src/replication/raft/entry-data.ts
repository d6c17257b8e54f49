import { assert, must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { lastWhere } from '../../base/pure/search.ts';
import type { SpooledBytes } from '../../base/pure/spooled.ts';
import { type LogBuffer, type LogMemory, type LogSpool, unlimitedMemory } from './log-memory.ts';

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

/** The objects of a part, spooled or not, take about this much of V8's heap. */
const PART_OVERHEAD_BYTES = 768;

/** Holds `length` bytes from the position `start`: in memory, in a file, or in both. */
interface Part extends LogBuffer {
  readonly start: number;
  length: number;
  bytes: Uint8Array | null;
  spooled: SpooledBytes | null;
}

/**
 * Packs the data of many log entries into each buffer. A separate buffer for every entry would cost
 * about 500 more bytes per entry. Positions are byte offsets from the beginning of the log.
 *
 * Written bytes are never modified, because pending disk writes and messages hold views of them.
 */
export class EntryData {
  /** A replaceable callback for when a buffer leaves the memory, which its views would prevent. */
  onUnloaded: () => void = () => {};
  readonly #parts: Part[] = [];
  #memory: LogMemory;
  #spool: LogSpool | null = null;
  /** The parts that no file has, oldest first. */
  readonly #unspooled = new Set<Part>();
  #memoryBytes = 0;
  #overheadBytes = 0;
  /** The spooled part that was read last. The next entry is likely to be in it too. */
  #loaded: Part | null = null;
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

  /** Whether a view of the data from position `start` on may have to read a file. */
  isSpooledFrom(start: number): boolean {
    if (this.#unspooled.size === this.#parts.length) return false;
    return start < (this.#unspooled.values().next().value?.start ?? this.#end);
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
    if (part.bytes !== data) this.#bytesOf(part).set(data, part.length);
    part.length += length;
    this.#end += length;
  }

  /** Returns the bytes from `start` to `end`, which must come from a single `append` call. */
  view(start: number, end: number): Uint8Array {
    if (start === end) return NO_BYTES;
    const part = must(this.#parts[this.#find(start)], () => `The log has no data at byte ${start}`);
    return this.#bytesOf(part).subarray(start - part.start, end - part.start);
  }

  /** Discards the data at and after position `end`. */
  truncate(end: number): void {
    assert(
      end <= this.#end,
      () => `Cannot truncate log data at byte ${end}: it ends at ${this.#end}`,
    );
    for (const part of this.#parts.splice(this.#find(end - 1) + 1)) this.#release(part);
    this.#end = end;
    this.#limit = end;
  }

  /** Releases the buffers that lie entirely before position `start`. */
  compact(start: number): void {
    const count = start === this.#end ? this.#parts.length : this.#find(start);
    for (const part of this.#parts.splice(0, count)) this.#release(part);
    if (this.#parts.length === 0) this.#limit = this.#end;
  }

  /** Leaves the node's limit, and frees the files. The data in them must not be read afterwards. */
  close(): void {
    for (const part of this.#parts) this.#release(part);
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
    for (const oldest of this.#unspooled)
      if (this.#memoryBytes <= this.#memory.limits.eachBytes || !this.#unload(oldest)) break;
    const part = this.#makePart();
    this.#hold(part, bytes);
    this.#parts.push(part);
    this.#unspooled.add(part);
    this.#limit = this.#end + bytes.length;
  }

  #makePart(): Part {
    const unload = (): boolean => this.#unload(part);
    const part: Part = { start: this.#end, length: 0, bytes: null, spooled: null, unload };
    return part;
  }

  #hold(part: Part, bytes: Uint8Array): void {
    const { byteLength } = bytes.buffer;
    this.#memory.makeRoom(byteLength);
    this.#memory.add(part, byteLength);
    this.#memoryBytes += byteLength;
    part.bytes = bytes;
  }

  #unload(part: Part): boolean {
    this.#spool ??= this.#memory.makeSpool();
    part.spooled ??= this.#spool(this.#bytesOf(part).subarray(0, part.length));
    if (part.spooled === null) return false;
    if (part === this.#parts.at(-1)) this.#limit = this.#end;
    part.bytes = null;
    this.#forget(part);
    this.onUnloaded();
    return true;
  }

  #bytesOf(part: Part): Uint8Array {
    if (part.bytes !== null) return part.bytes;
    const bytes = must(part.spooled, () => `The log has lost byte ${part.start}`).read();
    if (this.#loaded !== null) this.#unload(this.#loaded);
    this.#hold(part, bytes);
    this.#loaded = part;
    return bytes;
  }

  #release(part: Part): void {
    this.#forget(part);
    part.spooled?.release();
  }

  #forget(part: Part): void {
    if (this.#loaded === part) this.#loaded = null;
    this.#unspooled.delete(part);
    this.#memoryBytes -= this.#memory.remove(part);
  }
}
