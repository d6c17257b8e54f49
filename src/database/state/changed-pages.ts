import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { BodyReader } from '../../sqlite/pages/body.ts';
import { FRAME_BYTES } from '../../sqlite/pages/sqlite-wal.ts';

/** A transaction up to this size asks for no room. A node takes writes only with that much free. */
export const SMALL_TRANSACTION_BYTES = 16_777_216;

/** Counts the pages of a transaction, and says what they take of a disk. Nothing here does I/O. */
export class ChangedPages {
  #newPages = 0;
  #oldPages = 0;
  /** Whether the database had no page before the transaction. */
  #isFirst = false;

  get count(): number {
    return this.#newPages + this.#oldPages;
  }

  /** Counts the uncompressed body of an entry. */
  add(body: Uint8Array): void {
    const reader = new BodyReader(body);
    while (reader.next() && reader.skip()) {
      if (reader.isNew) this.#newPages++;
      else this.#oldPages++;
      if (reader.isNew && reader.page === 1) this.#isFirst = true;
    }
  }

  clear(): void {
    this.#newPages = 0;
    this.#oldPages = 0;
    this.#isFirst = false;
  }

  /**
   * What the pages take until their checkpoint has ended: a new page its place in `main.db`, and an
   * old one a frame of the WAL. A page that leaves the memory goes to that room early.
   */
  get diskBytes(): number {
    return this.#newPages * PAGE_BYTES + this.#oldPages * FRAME_BYTES;
  }

  /**
   * Returns what a database's first transaction takes in addition, if `memoryBytes` of it stay in
   * memory. An empty `main.db` takes no page before its checkpoint, so the rest waits elsewhere.
   */
  spilledBytes(memoryBytes: number): number {
    return this.#isFirst ? Math.max(0, this.#newPages * FRAME_BYTES - memoryBytes) : 0;
  }
}
