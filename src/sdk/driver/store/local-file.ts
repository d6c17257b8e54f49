import fs from 'node:fs';
import { resolve } from 'node:path';

import { syncName } from '../../../base/disk/durable.ts';
import { type Heap, OPEN, type VirtualFile } from '../../../sqlite/wasm/files.ts';

/** The target of a backup or of VACUUM INTO. It has no locks, so nothing else may be using it. */
export class LocalFile implements VirtualFile {
  readonly #heap: Heap;
  readonly #descriptor: number;
  readonly #path: string;

  /** `flags` has the bits of `OPEN`. @throws the error of the file system */
  constructor(heap: Heap, path: string, flags: number) {
    const { O_RDONLY, O_RDWR, O_CREAT } = fs.constants;
    const access = (flags & OPEN.readOnly) === 0 ? O_RDWR : O_RDONLY;
    this.#heap = heap;
    this.#path = resolve(path);
    this.#descriptor = fs.openSync(path, access | ((flags & OPEN.create) === 0 ? 0 : O_CREAT));
  }

  read(to: number, length: number, offset: number): number {
    return fs.readSync(this.#descriptor, this.#heap.bytes, to, length, offset);
  }

  write(from: number, length: number, offset: number): void {
    const { bytes } = this.#heap;
    for (let done = 0; done < length;)
      done += fs.writeSync(this.#descriptor, bytes, from + done, length - done, offset + done);
  }

  truncate(size: number): void {
    fs.ftruncateSync(this.#descriptor, size);
  }

  size(): number {
    return fs.fstatSync(this.#descriptor).size;
  }

  /** SQLite syncs a directory only for a journal, and this file has none beside it. */
  sync(): void {
    fs.fsyncSync(this.#descriptor);
    syncName(this.#path);
  }

  lock(): boolean {
    return true;
  }

  pragma(): null {
    return null;
  }

  close(): void {
    fs.closeSync(this.#descriptor);
  }

  unlock(): void {}
  committed(): void {}
}
