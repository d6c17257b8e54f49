import { assert } from '../base/assert.ts';
import type { Heap, VirtualFile } from '../engine/files.ts';
import { PAGE_BYTES } from './base-file.ts';
import type { Draft } from './draft.ts';
import type { FixedSettings } from './settings.ts';

/** The write connection's database file. Written pages go to a `Draft`, not to `main.db`. */
export class WriterFile implements VirtualFile {
  readonly #heap: Heap;
  /** The heap as a Buffer: `Buffer.copy` into shared memory is twice as fast as `set`. */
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
    assert(this.#isCurrent(), () => 'The database was changed outside the open write connection');
    const { buffer } = this.#heap.bytes;
    if (this.#buffer.buffer !== buffer) this.#buffer = Buffer.from(buffer);
    this.#draft.write(offset / PAGE_BYTES + 1, this.#buffer, from);
  }

  truncate(size: number): void {
    assert(this.#isCurrent(), () => 'The database was changed outside the open write connection');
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

  // These methods have nothing to do. The only writer needs no locks, and the Raft log makes its
  // changes durable.
  sync(): void {}
  unlock(): void {}
  committed(): void {}
  close(): void {}
}
