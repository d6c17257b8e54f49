/**
 * The file interface of the VFS. SQLite calls these methods. If one throws, the statement fails
 * with SQLITE_IOERR, and the error is stored in `Sqlite.failure`.
 */

import './webassembly.ts';

/**
 * The WebAssembly memory of one SQLite instance. Any call into SQLite may grow the memory. That
 * detaches existing typed arrays over it, and writes to them are silently lost. Therefore do not
 * keep `bytes` in a variable across a call into SQLite.
 */
export interface Heap {
  readonly bytes: Uint8Array;
  readonly memory: WebAssembly.Memory;
}

/** File lock levels; see https://www.sqlite.org/lockingv3.html. */
export const LOCK = { none: 0, shared: 1, reserved: 2, pending: 3, exclusive: 4 } as const;

/** Flags with which SQLite opens a file; see https://www.sqlite.org/c3ref/c_open_autoproxy.html. */
export const OPEN = {
  readOnly: 1,
  readWrite: 2,
  create: 4,
  uri: 0x40,
  database: 0x100,
  superJournal: 0x4000,
} as const;

/**
 * An open file. Offsets and lengths are in bytes. The parameters `to` and `from` are addresses in
 * SQLite's WebAssembly memory (the heap).
 */
export interface VirtualFile {
  /**
   * Copies file content to the heap, and returns the number of bytes copied. If that is less than
   * `length`, the caller fills the remainder with zeros.
   */
  read(to: number, length: number, offset: number): number;
  write(from: number, length: number, offset: number): void;
  truncate(size: number): void;
  size(): number;
  sync(): void;
  /** Returns false if another connection holds the lock (SQLITE_BUSY). */
  lock(level: number): boolean;
  unlock(level: number): void;
  /**
   * Called when a commit or a rollback has written all its pages, whatever `PRAGMA synchronous` is
   * (SQLITE_FCNTL_SYNC). If it returns false, SQLite rolls back and fails with SQLITE_IOERR.
   */
  written?(): boolean;
  /** Called after a write transaction commits, even an empty one (SQLITE_FCNTL_COMMIT_PHASETWO). */
  committed(): void;
  /**
   * Called for every PRAGMA on this file. Returns an error message to reject it, an answer to give
   * in its place, or null to let SQLite run it.
   */
  pragma(name: string, value: string | null): string | { readonly answer: string } | null;
  close(): void;
}

/** The file system that SQLite uses. */
export interface FileSystem {
  /** Whether SQLite must lock a file even if its URI says `nolock` or `immutable`. */
  readonly needsLocks?: boolean;
  /**
   * Returns null on failure (SQLITE_CANTOPEN). `name` is null for a temporary file. `flags` has the
   * bits of `OPEN`.
   */
  open(name: string | null, heap: Heap, flags: number): VirtualFile | null;
  /**
   * Checks whether a file exists. SQLite calls it before each read transaction to look for journal
   * files. A file system that never has journal files can set it to null, which is faster.
   */
  readonly exists: ((name: string) => boolean) | null;
  remove(name: string): void;
}
