import fs from 'node:fs';

import type { ByteRange } from '../core/ports.ts';

/** A file on a disk. What was never written reads as zeros. */
export interface RawFile {
  /** Fills all of `into`. */
  read(into: Buffer, position: number): void;
  write(data: Uint8Array, position: number): void;
}

const WINDOW_BYTES = 262_144;

/** A scan of a WAL's pages skips the headers of their frames. */
const SCAN_GAP_BYTES_MAX = 64;

/**
 * Keeps one part of a file, the *window*, in memory. Adjacent writes gather there, and a scan finds
 * there what was read ahead. Call `flush` before anything else uses the file.
 */
export class BufferedFile {
  /** The window begins at its first byte. */
  readonly buffer: Buffer;
  readonly #file: RawFile;
  #start = 0;
  #end = 0;
  /** The disk may lack the bytes of this part of the window. */
  #unwrittenStart = Infinity;
  #unwrittenEnd = 0;

  constructor(file: RawFile, buffer: Buffer) {
    this.#file = file;
    this.buffer = buffer;
  }

  /** Returns bytes that are valid until the next call. */
  view({ position, length }: ByteRange): Uint8Array {
    const end = position + length;
    if (length > this.buffer.length) {
      const bytes = Buffer.allocUnsafe(length);
      this.flush();
      this.#file.read(bytes, position);
      return bytes;
    }
    if (position < this.#start || end > this.#end) this.#load(position, end);
    return this.buffer.subarray(position - this.#start, end - this.#start);
  }

  write(position: number, data: Uint8Array): void {
    const end = position + data.length;
    if (position < this.#start || position > this.#end || end > this.#limit) this.#moveTo(position);
    if (end > this.#limit) return this.#file.write(data, position);
    this.buffer.set(data, position - this.#start);
    this.#end = Math.max(this.#end, end);
    this.#unwrittenStart = Math.min(this.#unwrittenStart, position);
    this.#unwrittenEnd = Math.max(this.#unwrittenEnd, end);
  }

  /** Writes what the disk lacks. */
  flush(): void {
    const start = this.#unwrittenStart;
    if (start >= this.#unwrittenEnd) return;
    const data = this.buffer.subarray(start - this.#start, this.#unwrittenEnd - this.#start);
    this.#file.write(data, start);
    this.#unwrittenStart = Infinity;
    this.#unwrittenEnd = 0;
  }

  /** Where the longest window from the present start would end. */
  get #limit(): number {
    return this.#start + this.buffer.length;
  }

  /** Makes the window cover a range. A scan reads as much ahead as the window had. */
  #load(position: number, end: number): void {
    const isScan = position >= this.#start && position <= this.#end + SCAN_GAP_BYTES_MAX;
    const aheadBytes = isScan ? this.#end - this.#start : 0;
    if (!isScan || end > this.#limit) this.#moveTo(position);
    const newEnd = Math.min(end + aheadBytes, this.#limit);
    this.#file.read(this.buffer.subarray(this.#end - this.#start, newEnd - this.#start), this.#end);
    this.#end = newEnd;
  }

  #moveTo(position: number): void {
    this.flush();
    this.#start = position;
    this.#end = position;
  }
}

/** Returns the file whose descriptor `descriptorOf` gives at each use. */
export function rawFileOf(descriptorOf: () => number): RawFile {
  return {
    read: (into, position) => {
      into.fill(0, fs.readSync(descriptorOf(), into, 0, into.length, position));
    },
    write: (data, position) => {
      for (let at = 0; at < data.length;)
        at += fs.writeSync(descriptorOf(), data, at, data.length - at, position + at);
    },
  };
}

/** Returns memory for the window of a `BufferedFile`. */
export function newWindow(): Buffer {
  return Buffer.allocUnsafeSlow(WINDOW_BYTES);
}
