import { QuorliteError } from '../base/errors.ts';
import type { Heap } from '../engine/files.ts';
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
   * `number` comes from `PageVersions.readers.add()`. Each reader needs its own, and its own
   * `base`.
   */
  constructor(share: SharedPages, number: number, base: BaseFile) {
    this.#pin = new ReaderPin(share.control, number);
    this.#contents = new PageContents(share);
    const sources = { index: new PageIndex(share), contents: this.#contents, base };
    this.#view = new PageView(sources, this.#pin);
  }

  get version(): number {
    return this.#pin.version;
  }

  get pageCount(): number {
    return this.#pin.pageCount;
  }

  /**
   * Pins the newest committed state, or `at`, which the owner keeps pinned meanwhile. Returns its
   * version. A nested `begin` keeps the state of the outer call.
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
   * Copies `length` bytes at `offset` of the database to position `at` of the buffer `into`. They
   * must all be within one page.
   *
   * @throws {QuorliteError} `timeout` when the state is no longer kept
   * @throws {DamagedPage}
   */
  read(offset: number, length: number, into: Uint8Array, at: number): void {
    try {
      this.#view.read(offset, length, into, at);
    } catch (error) {
      // If the pin was revoked, the page may have been overwritten: report that instead.
      this.#check();
      throw error;
    }
    this.#check();
  }

  /** A file for a connection that reads. Each of its transactions sees one state. */
  open(heap: Heap): ReaderFile {
    return new ReaderFile(heap, this);
  }

  close(): void {
    this.#pin.end();
    this.#contents.spill.close();
  }

  #check(): void {
    if (this.#pin.isHeld) return;
    const message = 'The read took too long: its snapshot of the database is no longer kept';
    throw new QuorliteError('timeout', message);
  }
}
