/** The size of every page of every database. */
export const PAGE_BYTES = 4096;

/**
 * Read access to the database file `main.db`. Each thread has its own instance. A checkpoint may
 * overwrite a page while a thread is reading it, but first saves the old page in memory. After
 * reading a page from the file, the caller must therefore look for such a saved copy and prefer it.
 * See `PageView.read`.
 */
export interface BaseFile {
  /** Number of pages in the file, including those written by other threads before the call. */
  readonly pageCount: number;
  /**
   * Copies the page with number `page` (1 to `pageCount`, or one in the `FileTail`) to position
   * `at` of the buffer `into`.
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
