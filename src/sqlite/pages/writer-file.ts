import { assert } from '../../base/pure/assert.ts';
import type { Heap, VirtualFile } from '../wasm/files.ts';
import { PAGE_BYTES } from './base-file.ts';
import type { Draft } from './draft.ts';
import type { FixedSettings } from './settings.ts';

/**
 * The virtual database file that SQLite's write connection uses. Written pages are collected as
 * pending changes in a `Draft`, and are not written to the real file, `main.db`.
 */
export class WriterFile implements VirtualFile {
  readonly #heap: Heap;
  /**
   * SQLite's memory as a Buffer. Pages are copied from it into shared memory, and `Buffer.copy`
   * does that twice as fast as `Uint8Array.set`.
   */
  #buffer: Buffer = Buffer.alloc(0);
  readonly #draft: Draft;
  readonly #settings: FixedSettings;
  readonly #isCurrent: () => boolean;

  /** `isCurrent` must return false once the database was changed outside this connection. */
  constructor(heap: Heap, draft: Draft, settings: FixedSettings, isCurrent: () => boolean) {
    this.#heap = heap;
    this.#draft = draft;
    this.#settings = settings;
    this.#isCurrent = isCurrent;
  }

  read(to: number, length: number, offset: number): number {
    if (offset >= this.size()) return 0;
    this.#draft.read(offset, length, this.#heap.bytes, to);
    return length;
  }

  write(from: number, length: number, offset: number): void {
    assert(length === PAGE_BYTES && offset % PAGE_BYTES === 0, () => {
      return `SQLite wrote ${length} bytes at offset ${offset}, which is not exactly one page`;
    });
    assert(this.#isCurrent(), () => 'Cannot write: this connection may have cached stale pages');
    const { buffer } = this.#heap.bytes;
    if (this.#buffer.buffer !== buffer) this.#buffer = Buffer.from(buffer);
    this.#draft.write(offset / PAGE_BYTES + 1, this.#buffer, from);
  }

  truncate(size: number): void {
    assert(this.#isCurrent(), () => 'Cannot write: this connection may have cached stale pages');
    this.#draft.truncate(size / PAGE_BYTES);
  }

  size(): number {
    return this.#draft.pageCount * PAGE_BYTES;
  }

  lock(): boolean {
    return true;
  }

  pragma(name: string, value: string | null): string | null {
    return this.#settings.refuse(name, value);
  }

  // These methods have nothing to do. Locks are not needed because there is only one writer.
  // Syncing is not needed because the Raft log makes the changes durable.
  sync(): void {}
  unlock(): void {}
  committed(): void {}
  close(): void {}
}
