import { accountOf } from '../../base/disk/account.ts';
import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import type { Heap, VirtualFile } from '../../sqlite/wasm/files.ts';
import { BlockReader } from './block-reader.ts';

/** Unsynced data is flushed in steps, because one large flush would delay the journal's syncs. */
const SYNC_BYTES = 16_777_216;

/** The offsets of the two bytes that put a database in WAL mode, and of its text encoding. */
const FORMATS_AT = 18;
const ENCODING_AT = 59;

/** A database that only one load uses. Its file can be longer than the database. */
export interface StagedDatabase {
  readonly path: string;
  readonly bytes: number;
}

/** SQLite's access to a `StagedDatabase`, which it sees in rollback mode and as UTF-8. */
export class StagedFile implements VirtualFile {
  /** Reads the bytes as they are on the disk. */
  readonly reader: BlockReader;
  readonly #heap: Heap;
  readonly #disk: Disk;
  readonly #path: string;
  readonly #file: DiskFile;
  #size: number;
  #unsynced = 0;

  constructor(heap: Heap, disk: Disk, { path, bytes }: StagedDatabase) {
    this.#heap = heap;
    this.#disk = disk;
    this.#path = path;
    this.#file = disk.open(path, disk.exists(path) ? 'existing' : 'create');
    this.reader = new BlockReader(this.#file);
    this.#size = bytes;
  }

  read(to: number, length: number, offset: number): number {
    const wanted = Math.max(0, Math.min(length, this.#size - offset));
    const into = this.#heap.bytes.subarray(to, to + wanted);
    const read = wanted === 0 ? 0 : this.reader.read(into, offset);
    if (offset === 0)
      into.fill(1, FORMATS_AT, FORMATS_AT + 2).fill(1, ENCODING_AT, ENCODING_AT + 1);
    return read;
  }

  write(from: number, length: number, offset: number): void {
    this.reader.forget();
    this.#file.write(this.#heap.bytes.subarray(from, from + length), offset);
    this.#size = Math.max(this.#size, offset + length);
    this.#unsynced += length;
    if (this.#unsynced < SYNC_BYTES) return;
    this.#unsynced = 0;
    this.#file.sync();
    accountOf(this.#disk).requireRoom(this.#path, SYNC_BYTES, 'copy');
  }

  truncate(size: number): void {
    this.#size = size;
  }

  size(): number {
    return this.#size;
  }

  lock(): boolean {
    return true;
  }

  pragma(): null {
    return null;
  }

  close(): void {
    this.#file.close();
  }

  // These methods do nothing, because the file is not shared and need not survive a crash.
  sync(): void {}
  unlock(): void {}
  committed(): void {}
}
