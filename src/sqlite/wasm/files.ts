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
  /** Called after a write transaction commits, even an empty one (SQLITE_FCNTL_COMMIT_PHASETWO). */
  committed(): void;
  /** Called for every PRAGMA on this file. Returns an error message to reject it, or null. */
  pragma(name: string, value: string | null): string | null;
  close(): void;
}

/** The file system that SQLite uses. */
export interface FileSystem {
  /** Returns null on failure (SQLITE_CANTOPEN). `name` is null for a temporary file. */
  open(name: string | null, heap: Heap): VirtualFile | null;
  /**
   * Checks whether a file exists. SQLite calls it before each read transaction to look for journal
   * files. A file system that never has journal files can set it to null, which is faster.
   */
  readonly exists: ((name: string) => boolean) | null;
  remove(name: string): void;
}
