/**
 * The file interface of the VFS. SQLite calls these methods. If one throws, the statement fails
 * with SQLITE_IOERR, and the error is stored in `Sqlite.failure`.
 */

import './webassembly.ts';

/**
 * The memory of one SQLite instance. Any call into SQLite may grow it, which detaches older views
 * so that writes to them are lost. Read `bytes` again in every method and after every such call.
 */
export interface Heap {
  readonly bytes: Uint8Array;
  readonly memory: WebAssembly.Memory;
}

/** File lock levels; see https://www.sqlite.org/lockingv3.html. */
export const LOCK = { none: 0, shared: 1, reserved: 2, pending: 3, exclusive: 4 } as const;

/** An open file. Positions and lengths are bytes; `to` and `from` are addresses in the heap. */
export interface VirtualFile {
  /** Copies to the heap and returns the number of bytes read. SQLite gets zeros for the rest. */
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
   * Checks whether a file exists; SQLite looks for journal files before each read. If there never
   * are any, set this to null, which is faster.
   */
  readonly exists: ((name: string) => boolean) | null;
  remove(name: string): void;
}
