import type { DiskFile } from '../../base/disk/disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import type { PageSums } from './page-sums.ts';

/** Reads the pages of a file, and verifies each against its checksum. */
export class StoredPages implements BaseFile {
  readonly #file: Pick<DiskFile, 'read'>;
  readonly #sums: PageSums;

  constructor(file: Pick<DiskFile, 'read'>, sums: PageSums) {
    this.#file = file;
    this.#sums = sums;
  }

  get pageCount(): number {
    return this.#sums.pageCount;
  }

  read(page: number, into: Uint8Array, at: number): void {
    const sums = this.#sums;
    const bytes = into.subarray(at, at + PAGE_BYTES);
    for (;;) {
      const { writeSequence } = sums;
      if (this.#readRaw(page, bytes) && sums.accepts(page, bytes)) return;
      if (writeSequence % 2 === 0 && sums.writeSequence === writeSequence)
        throw new DamagedPage(page);
    }
  }

  /** Returns false on a read error or a short read; the page then counts as damaged. */
  #readRaw(page: number, into: Uint8Array): boolean {
    try {
      return this.#file.read(into, (page - 1) * PAGE_BYTES) === PAGE_BYTES;
    } catch (error) {
      // `overloaded` means that no file descriptor is available, not that the file is damaged.
      if (error instanceof QuorliteError && error.code === 'overloaded') throw error;
      return false;
    }
  }
}
