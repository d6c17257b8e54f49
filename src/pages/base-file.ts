/** The size of every page of every database. */
export const PAGE_BYTES = 4096;

/**
 * Read access to `main.db`. Each thread has its own instance. A checkpoint may overwrite a page
 * during a read, but it first copies the old content to memory. After reading the file, a caller
 * must therefore check memory again, as `PageView.read` does.
 */
export interface BaseFile {
  /** Number of pages in the file, including those written by other threads before the call. */
  readonly pageCount: number;
  /**
   * Copies the page with number `page` (1 to `pageCount`) to position `at` of the buffer `into`.
   *
   * @throws {DamagedPage} when the content is not what was written; `into` is then unspecified
   */
  read(page: number, into: Uint8Array, at: number): void;
}

/** A page of `main.db` does not match its checksum. It can be fetched from another node. */
export class DamagedPage extends Error {
  override readonly name = 'DamagedPage';
  readonly page: number;

  constructor(page: number) {
    super(`Cannot read page ${page} of main.db: its content does not match its checksum`);
    this.page = page;
  }
}
