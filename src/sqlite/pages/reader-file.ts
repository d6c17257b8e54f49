import { LOCK, type Heap, type VirtualFile } from '../wasm/files.ts';
import { PAGE_BYTES } from './base-file.ts';
import type { State } from './readers.ts';
import { READER_SETTINGS } from './settings.ts';

/**
 * Offset of the change counter in SQLite's file header. When SQLite reads the header, we replace
 * the counter with the database's version number. SQLite drops its page cache when the counter
 * changes, so it never uses cached pages of another version.
 */
const COUNTER_AT = 24;
/** Offset of the header's version-valid-for number, which must equal the change counter. */
const VALID_FOR_AT = 92;

/** Before each transaction, SQLite reads this many bytes from the change counter on. */
const CHECKED_BYTES = 16;

/** The part of a `PageReader` that a file uses. */
export interface PageSource extends State {
  begin(): number;
  end(): void;
  read(offset: number, length: number, into: Uint8Array, at: number): void;
}

/** A read-only database file that does not change during a transaction. */
export class ReaderFile implements VirtualFile {
  readonly #heap: Heap;
  readonly #reader: PageSource;
  readonly #mayChangeCache: boolean;
  #isLocked = false;
  /** The bytes that SQLite last checked, and their version. They save a read of page 1. */
  readonly #checked = new Uint8Array(CHECKED_BYTES);
  #checkedVersion: number | null = null;

  /** With `mayChangeCache`, the connection can run writes, but cannot commit them. */
  constructor(heap: Heap, reader: PageSource, mayChangeCache: boolean) {
    this.#mayChangeCache = mayChangeCache;
    this.#heap = heap;
    this.#reader = reader;
  }

  read(to: number, length: number, offset: number): number {
    if (this.#isLocked) return this.#read(to, length, offset);
    // While it opens a database, SQLite reads the header before it locks the file.
    this.#reader.begin();
    try {
      return this.#read(to, length, offset);
    } finally {
      this.#reader.end();
    }
  }

  size(): number {
    return this.#reader.pageCount * PAGE_BYTES;
  }

  lock(level: number): boolean {
    if (level > LOCK.shared && !this.#mayChangeCache) return false;
    if (!this.#isLocked) this.#reader.begin();
    this.#isLocked = true;
    return true;
  }

  unlock(level: number): void {
    if (level !== LOCK.none || !this.#isLocked) return;
    this.#isLocked = false;
    this.#reader.end();
  }

  write(): void {
    throw new Error('A read-only connection tried to write to the database');
  }

  truncate(): void {
    this.write();
  }

  pragma(name: string, value: string | null): string | null {
    return READER_SETTINGS.refuse(name, value);
  }

  close(): void {
    this.unlock(LOCK.none);
  }

  // Nothing to do: there are no writes.
  sync(): void {}
  committed(): void {}

  #read(to: number, length: number, offset: number): number {
    if (offset >= this.size()) return 0;
    const { bytes } = this.#heap;
    if (offset === COUNTER_AT && length === CHECKED_BYTES) bytes.set(this.#checkedBytes(), to);
    else this.#reader.read(offset, length, bytes, to);
    if (offset < PAGE_BYTES) {
      this.#putVersion(to - offset + COUNTER_AT, to, length);
      this.#putVersion(to - offset + VALID_FOR_AT, to, length);
    }
    return length;
  }

  #checkedBytes(): Uint8Array {
    const { version } = this.#reader;
    if (version === this.#checkedVersion) return this.#checked;
    // A read that fails may have changed the bytes.
    this.#checkedVersion = null;
    this.#reader.read(COUNTER_AT, CHECKED_BYTES, this.#checked, 0);
    this.#checkedVersion = version;
    return this.#checked;
  }

  /**
   * Overwrites a 4-byte header field at address `at` with the database's version number. Does
   * nothing unless the field is inside SQLite's read buffer, which has `length` bytes and starts at
   * address `to`.
   */
  #putVersion(at: number, to: number, length: number): void {
    if (at < to || at + 4 > to + length) return;
    const { bytes } = this.#heap;
    const { version } = this.#reader;
    bytes[at] = version >>> 24;
    bytes[at + 1] = version >>> 16;
    bytes[at + 2] = version >>> 8;
    bytes[at + 3] = version;
  }
}
