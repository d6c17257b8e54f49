/**
 * The file system interface used by storage. It offers only basic operations, so that the simulator
 * can substitute a fake disk and still run the real crash recovery code.
 *
 * Methods throw `QuorliteError` (`disk`, `disk-full`). After a failed write or sync the caller must
 * stop the node: a later sync may succeed although the data is lost (fsyncgate). Only a write that
 * found no room may be repeated.
 */
export interface Disk {
  /** Opens a file for reading and writing. Mode `create` creates it and fails if it exists. */
  open(path: string, mode: 'create' | 'existing'): DiskFile;
  exists(path: string): boolean;
  /** Returns the sorted names of the files and subdirectories in `directory`. */
  list(directory: string): string[];
  /** Creates a directory and any missing parents. To make a directory durable, sync its parent. */
  makeDirectory(path: string, access?: 'private'): void;
  /** Reads a whole file into memory. */
  readAll(path: string): Uint8Array;
  rename(from: string, to: string): void;
  /** Gives a file the second name `to`, which must be free. Some file systems cannot. */
  link?(from: string, to: string): void;
  /** Removes a file, or an empty directory. */
  remove(path: string): void;
  /** Makes creations, renames and removals in `directory` durable. */
  syncDirectory(directory: string): void;
  /** Like `syncDirectory`, but runs in the background and then calls `done`. */
  syncDirectorySoon(directory: string, done: SyncDone): void;
  /** Bytes free for use on the file system of `path`. */
  freeBytes(path: string): number;
  /** The size of that file system. Only a free space in percent needs it. */
  totalBytes?(path: string): number;
}

/** Called when a background sync finishes, with its error or null. */
export type SyncDone = (error: Error | null) => void;

/** An open file. Positions and lengths are bytes. */
export interface DiskFile {
  size(): number;
  /** Reads up to `into.length` bytes and returns the number of bytes read. */
  read(into: Uint8Array, position: number): number;
  /** Writes all of `bytes`. */
  write(bytes: Uint8Array, position: number): void;
  /**
   * Shortens the file to `length` bytes. After a crash, the rest may be there again. Only the file
   * of a database needs it.
   */
  truncate?(length: number): void;
  /** Makes what was written durable before returning (fdatasync). */
  sync(): void;
  /** Like `sync`, but runs in the background and then calls `done`. */
  syncSoon(done: SyncDone): void;
  /** Closes the file once all syncs in progress have finished. */
  close(): void;
}

/** Size of a disk sector. A power failure leaves each sector fully written or unchanged. */
export const SECTOR_BYTES = 512;
