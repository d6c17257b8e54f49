import type { SpooledBytes } from '../../base/pure/spooled.ts';

/** Data always gets this part of the limit, so that new entries are not spooled at once. */
const DATA_SHARE_MIN = 1 / 4;

/** `makeRoom` frees this part of the limit too, so that growing overhead seldom has to call it. */
const MARGIN = 1 / 32;

/** Writes the data of one log to temporary files. Returns null if the disk cannot take it. */
export type LogSpool = (bytes: Uint8Array) => SpooledBytes | null;

/** How much of the logs stays in memory. */
export interface LogMemoryLimits {
  readonly allBytes: number;
  readonly eachBytes: number;
}

/** Data of a log that is in memory. */
export interface LogBuffer {
  /** Leaves the memory, with a call of `remove`. Returns false if the disk cannot take the data. */
  unload(): boolean;
}

/**
 * Keeps the logs of a node within one limit. Beyond it, the oldest data of any log moves to
 * temporary files. That needs no checkpoint, so it also works in the middle of a transaction, and
 * while the journal is replayed.
 */
export class LogMemory {
  readonly limits: LogMemoryLimits;
  /** Each log has files of its own, because a file is freed only as a whole. */
  readonly makeSpool: () => LogSpool;
  /** The most that `bytes` has been. */
  peakBytes = 0;
  /** The size of each buffer, oldest first. */
  readonly #buffers = new Map<LogBuffer, number>();
  #dataBytes = 0;
  #overheadBytes = 0;

  constructor(limits: LogMemoryLimits, makeSpool: () => LogSpool) {
    this.limits = limits;
    this.makeSpool = makeSpool;
  }

  get bytes(): number {
    return this.#dataBytes + this.#overheadBytes;
  }

  /** The part of `bytes` that says where the entries are. Only compaction frees it. */
  get overheadBytes(): number {
    return this.#overheadBytes;
  }

  /** Counts more overhead, or less if `bytes` is negative. */
  addOverhead(bytes: number): void {
    if (bytes > 0 && this.#isFullWith(bytes)) this.makeRoom(bytes);
    this.#overheadBytes += bytes;
    this.peakBytes = Math.max(this.peakBytes, this.bytes);
  }

  /** Unloads buffers until `bytes` more fit, as far as the disk takes them. */
  makeRoom(bytes: number): void {
    const { allBytes } = this.limits;
    for (const buffer of this.#buffers.keys()) {
      const leftBytes = (1 - MARGIN) * allBytes - this.#overheadBytes;
      if (this.#dataBytes + bytes <= Math.max(leftBytes, DATA_SHARE_MIN * allBytes)) return;
      if (!buffer.unload()) return;
    }
  }

  add(buffer: LogBuffer, bytes: number): void {
    this.#buffers.set(buffer, bytes);
    this.#dataBytes += bytes;
    this.peakBytes = Math.max(this.peakBytes, this.bytes);
  }

  /** Stops counting a buffer. Returns its size, or 0 if it was not counted. */
  remove(buffer: LogBuffer): number {
    const bytes = this.#buffers.get(buffer) ?? 0;
    this.#buffers.delete(buffer);
    this.#dataBytes -= bytes;
    return bytes;
  }

  /** Once the limit is exceeded, the disk is asked again only for a new buffer. */
  #isFullWith(bytes: number): boolean {
    return this.bytes <= this.limits.allBytes && this.bytes + bytes > this.limits.allBytes;
  }
}

/** Returns memory for a log that belongs to no node, and is never spooled. */
export function unlimitedMemory(): LogMemory {
  return new LogMemory({ allBytes: Infinity, eachBytes: Infinity }, () => () => null);
}
