// oxlint-disable-next-line no-restricted-imports -- no state depends on an unlinked file's name
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';

import { isOutOfRoom } from '../../base/disk/out-of-room.ts';
import { QuorliteError, messageOf } from '../../base/pure/errors.ts';

/** After this many adjacent reads, the file's writer reads `AHEAD_BYTES` at a time. */
const ADJACENT_READS = 4;
const AHEAD_BYTES = 65_536;

/**
 * A temporary file for data that does not fit in memory. Nothing in it outlives the process, so
 * this class never syncs it. It is created by the first write, and any thread may open its path.
 */
export class SpillFile {
  /**
   * If true, the file is unlinked right after it is created. Other threads then cannot open it, and
   * a crash does not leave it behind. Its name gets a random ending, and no existing file or link
   * is opened, so other users may share its directory.
   */
  isPrivate = false;
  readonly path: string;
  #descriptor: number | null = null;
  /** It stays 0 on threads that only read. They cannot read ahead, since they see no changes. */
  #length = 0;
  #readEnd = 0;
  #adjacentReads = 0;
  /** A copy of the file's bytes from `#aheadAt` to `#aheadEnd`. */
  #ahead: Buffer | null = null;
  #aheadAt = 0;
  #aheadEnd = 0;

  constructor(path: string) {
    this.path = path;
  }

  /** Reads up to `length` bytes from file offset `position` to offset `at` of the buffer `into`. */
  read(position: number, length: number, into: Uint8Array, at: number): void {
    const end = position + length;
    this.#adjacentReads = position === this.#readEnd ? this.#adjacentReads + 1 : 0;
    this.#readEnd = end;
    const isScan = this.#adjacentReads >= ADJACENT_READS && 2 * length < AHEAD_BYTES;
    if (isScan && end <= this.#length && !this.#isAhead(position, end)) this.#readAhead(position);
    if (this.#ahead !== null && this.#isAhead(position, end))
      this.#ahead.copy(into, at, position - this.#aheadAt, end - this.#aheadAt);
    else this.#readFile(position, length, into, at);
  }

  /** Writes `length` bytes from offset `at` of the buffer `from` to file offset `position`. */
  write(position: number, length: number, from: Uint8Array, at: number): void {
    this.#descriptor ??= this.#attempt('create', () => this.#create());
    const descriptor = this.#descriptor;
    if (position < this.#aheadEnd) this.#aheadEnd = 0;
    this.#attempt('write', () => {
      let done = 0;
      while (done < length) {
        done += fs.writeSync(descriptor, from, at + done, length - done, position + done);
      }
    });
    this.#length = Math.max(this.#length, position + length);
  }

  /** Says that another descriptor may extend the file to `length` bytes. */
  expectLength(length: number): void {
    this.#length = Math.max(this.#length, length);
  }

  /** Shrinks the file toward `length` bytes, by at most `bytesMax`. Returns whether it has. */
  trim(length: number, bytesMax: number): boolean {
    const descriptor = this.#descriptor;
    if (descriptor === null || this.#length <= length) return false;
    const { size } = this.#attempt('measure', () => fs.fstatSync(descriptor));
    this.#length = Math.min(size, Math.max(length, size - bytesMax));
    this.#ahead = null;
    this.#aheadEnd = 0;
    this.#attempt('truncate', () => fs.ftruncateSync(descriptor, this.#length));
    return true;
  }

  /** Closes this thread's file descriptor. */
  close(): void {
    if (this.#descriptor !== null) fs.closeSync(this.#descriptor);
    this.#descriptor = null;
    this.#aheadEnd = 0;
  }

  /** Removes the file, even if an earlier process created it. */
  remove(): void {
    this.close();
    fs.rmSync(this.path, { force: true });
  }

  #isAhead(start: number, end: number): boolean {
    return start >= this.#aheadAt && end <= this.#aheadEnd;
  }

  #readAhead(position: number): void {
    this.#ahead ??= Buffer.allocUnsafeSlow(AHEAD_BYTES);
    // The copy stays empty if the read fails.
    this.#aheadEnd = 0;
    this.#aheadAt = position;
    this.#aheadEnd = position + this.#readFile(position, AHEAD_BYTES, this.#ahead, 0);
  }

  #readFile(position: number, length: number, into: Uint8Array, at: number): number {
    this.#descriptor ??= this.#attempt('open', () => fs.openSync(this.path, 'r'));
    const descriptor = this.#descriptor;
    return this.#attempt('read', () => fs.readSync(descriptor, into, at, length, position));
  }

  #create(): number {
    if (!this.isPrivate) return fs.openSync(this.path, 'w+', 0o600);
    const path = `${this.path}-${randomUUID()}`;
    const descriptor = fs.openSync(path, 'wx+', 0o600);
    fs.unlinkSync(path);
    return descriptor;
  }

  #attempt<T>(what: string, act: () => T): T {
    try {
      return act();
    } catch (error) {
      const isFull = isOutOfRoom(error);
      const message = `Cannot ${what} the temporary file ${this.path}: ${messageOf(error)}`;
      throw new QuorliteError(isFull ? 'disk-full' : 'disk', message, { cause: error });
    }
  }
}
