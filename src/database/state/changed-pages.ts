import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { BodyReader } from '../../sqlite/pages/body.ts';

/** A transaction up to this size asks for no room. A node takes writes only with that much free. */
export const SMALL_TRANSACTION_BYTES = 16_777_216;

/** This part of a database's memory holds changed pages. The rest is kept free. */
const CHANGED_SHARE = 3 / 4;

/** Counts the pages of a transaction, and says what they take of a disk. Nothing here does I/O. */
export class ChangedPages {
  #newPages = 0;
  #oldPages = 0;

  get count(): number {
    return this.#newPages + this.#oldPages;
  }

  /** Counts the uncompressed body of an entry. */
  add(body: Uint8Array): void {
    const reader = new BodyReader(body);
    while (reader.next() && reader.skip()) {
      if (reader.isNew) this.#newPages++;
      else this.#oldPages++;
    }
  }

  clear(): void {
    this.#newPages = 0;
    this.#oldPages = 0;
  }

  /**
   * Returns the most that the pages take until their checkpoint has ended. A checkpoint writes each
   * page once. Before that, an old page that leaves the memory waits in the temporary file.
   */
  diskBytes(memoryBytes: number): number {
    const allBytes = this.count * PAGE_BYTES;
    const beyondMemoryBytes = Math.max(0, allBytes - CHANGED_SHARE * memoryBytes);
    return allBytes + Math.min(beyondMemoryBytes, this.#oldPages * PAGE_BYTES);
  }
}
