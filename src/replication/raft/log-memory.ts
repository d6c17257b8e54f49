import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Index, Position } from './entry.ts';

/** Data always gets this part of the limit, so that new entries do not leave the memory at once. */
const DATA_SHARE_MIN = 1 / 4;

/** `makeRoom` frees this part of the limit too, so that growing overhead seldom has to call it. */
const MARGIN = 1 / 32;

/** The journal cannot read an entry. It has failed and is stopping the node, so work just ends. */
export class UnreadableEntry extends QuorliteError {}

/** The durable entries of all logs of a node. */
export interface JournaledEntries {
  has(group: GroupId, index: Index): boolean;
  /** Returns the data of an entry. @throws {UnreadableEntry} */
  read(group: GroupId, position: Position): Uint8Array;
}

/** The memory of a node's logs, and the group under which its journal has one of them. */
export interface LogPlace {
  readonly memory: LogMemory;
  readonly group: GroupId;
}

/** How much of the logs stays in memory. */
export interface LogMemoryLimits {
  readonly allBytes: number;
  readonly eachBytes: number;
}

/** Data of a log that is in memory. */
export interface LogBuffer {
  /** Leaves the memory, with a call of `remove`. Returns false if the data is not durable yet. */
  unload(): boolean;
}

/**
 * Keeps the logs of a node within one limit. Beyond it, the oldest data of any log leaves the
 * memory, and is read from the journal when it is needed. That takes no checkpoint and no write, so
 * it also works in the middle of a transaction, on a full disk, and while the journal is replayed.
 */
export class LogMemory {
  readonly limits: LogMemoryLimits;
  readonly journal: JournaledEntries;
  /** The most that `bytes` has been. */
  peakBytes = 0;
  /** The size of each buffer, oldest first. */
  readonly #buffers = new Map<LogBuffer, number>();
  #dataBytes = 0;
  #overheadBytes = 0;

  constructor(limits: LogMemoryLimits, journal: JournaledEntries) {
    this.limits = limits;
    this.journal = journal;
  }

  get bytes(): number {
    return this.#dataBytes + this.#overheadBytes;
  }

  get isExceeded(): boolean {
    return this.bytes > this.limits.allBytes;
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

  /** Unloads buffers until `bytes` more fit, as far as their data is durable. */
  makeRoom(bytes: number): void {
    const { allBytes } = this.limits;
    for (const buffer of this.#buffers.keys()) {
      const leftBytes = (1 - MARGIN) * allBytes - this.#overheadBytes;
      if (this.#dataBytes + bytes <= Math.max(leftBytes, DATA_SHARE_MIN * allBytes)) return;
      buffer.unload();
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

  /** Once the limit is exceeded, only a new buffer or a sync can free any. */
  #isFullWith(bytes: number): boolean {
    return this.bytes <= this.limits.allBytes && this.bytes + bytes > this.limits.allBytes;
  }
}

const NO_JOURNAL: JournaledEntries = {
  has: () => false,
  read(_group, { index }) {
    throw new Error(`Entry ${index} has left a log without a limit`);
  },
};

/** Returns memory for a log that belongs to no node, and keeps all its entries. */
export function unlimitedMemory(): LogMemory {
  return new LogMemory({ allBytes: Infinity, eachBytes: Infinity }, NO_JOURNAL);
}
