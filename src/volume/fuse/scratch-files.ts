import fs from 'node:fs';

import { FREE_BYTES } from '../../base/disk/free-space.ts';
import type { ByteRange, Scratch } from '../core/ports.ts';
import type { InodeNumber } from '../core/protocol.ts';

/** More files are closed, and opened again when they are needed. */
const OPEN_MAX = 128;

/** The free space is measured this often. No disk takes the reserve in that time. */
const MEASURE_MS = 10;

/** Files stop growing before the node refuses writes, so that a deletion can still be committed. */
const RESERVED_BYTES = 2 * FREE_BYTES.temporary;

/** Scratch files in a directory that is empty at first. */
export class ScratchFiles implements Scratch {
  readonly #directory: string;
  readonly #open = new Map<InodeNumber, number>();
  #free = { bytes: 0, measuredMs: -Infinity };

  constructor(directory: string) {
    this.#directory = directory;
  }

  pathOf(ino: InodeNumber): string {
    return `${this.#directory}/${ino}`;
  }

  read(ino: InodeNumber, { position, length }: ByteRange): Uint8Array {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.fill(0, fs.readSync(this.#descriptor(ino), bytes, 0, length, position));
  }

  write(ino: InodeNumber, position: number, data: Uint8Array): void {
    for (let at = 0; at < data.length;)
      at += fs.writeSync(this.#descriptor(ino), data, at, data.length - at, position + at);
  }

  resize(ino: InodeNumber, size: number): void {
    fs.ftruncateSync(this.#descriptor(ino), size);
  }

  remove(ino: InodeNumber): void {
    const exists = this.#open.has(ino) || fs.existsSync(this.pathOf(ino));
    this.#close(ino);
    if (exists) fs.unlinkSync(this.pathOf(ino));
  }

  freeBytes(): number {
    const nowMs = performance.now();
    if (nowMs - this.#free.measuredMs > MEASURE_MS) {
      const { bavail, bsize } = fs.statfsSync(this.#directory);
      this.#free = { bytes: bavail * bsize - RESERVED_BYTES, measuredMs: nowMs };
    }
    return this.#free.bytes;
  }

  #descriptor(ino: InodeNumber): number {
    const known = this.#open.get(ino);
    if (known !== undefined) return known;
    const [oldest = ino] = this.#open.keys();
    if (this.#open.size === OPEN_MAX) this.#close(oldest);
    const descriptor = fs.openSync(
      this.pathOf(ino),
      fs.constants.O_RDWR | fs.constants.O_CREAT,
      0o600,
    );
    this.#open.set(ino, descriptor);
    return descriptor;
  }

  #close(ino: InodeNumber): void {
    const descriptor = this.#open.get(ino);
    if (descriptor !== undefined) fs.closeSync(descriptor);
    this.#open.delete(ino);
  }
}
