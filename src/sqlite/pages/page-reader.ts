import { QuorliteError } from '../../base/pure/errors.ts';
import type { Heap } from '../wasm/files.ts';
import type { BaseFile } from './base-file.ts';
import { PageContents } from './page-contents.ts';
import { PageIndex } from './page-index.ts';
import { PageView } from './page-view.ts';
import { ReaderFile } from './reader-file.ts';
import { ReaderPin, type State } from './readers.ts';
import type { SharedPages } from './versions.ts';

/**
 * Reads a database on any thread while another thread changes it. Between `begin` and `end` it sees
 * one consistent state.
 */
export class PageReader implements State {
  readonly #pin: ReaderPin;
  readonly #view: PageView;
  readonly #contents: PageContents;
  /** Number of `begin` calls without a matching `end`. */
  #holds = 0;

  /**
   * `number` is the reader's unique id, from `PageVersions.readers.add()`. `base` reads the
   * database file. Each reader needs its own `base` object.
   */
  constructor(share: SharedPages, number: number, base: BaseFile) {
    this.#pin = new ReaderPin(share.control, number);
    const index = new PageIndex(share);
    this.#contents = new PageContents(share, index, base);
    const sources = { index, contents: this.#contents, base };
    this.#view = new PageView(sources, this.#pin);
  }

  get version(): number {
    return this.#pin.version;
  }

  get pageCount(): number {
    return this.#pin.pageCount;
  }

  /**
   * Starts a read, and returns the database version that the read sees. The default is the newest
   * committed version. A nested call sees the same version as the outer call.
   *
   * Pass `at` to read a specific version. The caller must ensure that this version is not discarded
   * before the read ends.
   */
  begin(at?: State): number {
    if (this.#holds++ === 0) {
      this.#pin.begin(at);
      this.#view.version = this.#pin.version;
    }
    return this.#pin.version;
  }

  end(): void {
    if (--this.#holds === 0) this.#pin.end();
  }

  /**
   * Copies `length` bytes from position `offset` in the database to position `at` in the buffer
   * `into`. The range to copy must not cross a page boundary.
   *
   * @throws {QuorliteError} `timeout` if the version being read has been discarded
   * @throws {DamagedPage}
   */
  read(offset: number, length: number, into: Uint8Array, at: number): void {
    try {
      this.#view.read(offset, length, into, at);
    } catch (error) {
      // The read may have failed because this reader's snapshot was discarded and the page was
      // overwritten. If the snapshot is gone, `#check` throws an error that says so.
      this.#check();
      throw error;
    }
    this.#check();
  }

  /** Opens the database file for a read-only connection. Each transaction sees one snapshot. */
  open(heap: Heap, mayChangeCache = false): ReaderFile {
    return new ReaderFile(heap, this, mayChangeCache);
  }

  /** Outside a read, this leaves the shared memory alone, so the number may have a new reader. */
  close(): void {
    if (this.#holds > 0) this.#pin.end();
    this.#contents.spill.close();
  }

  #check(): void {
    if (this.#pin.isHeld) return;
    const message = 'The read took too long: its snapshot of the database is no longer kept';
    throw new QuorliteError('timeout', message);
  }
}
