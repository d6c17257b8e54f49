import { readFileSync, truncateSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';

import { messageOf, QuorliteError } from '../pure/errors.ts';
import { isError } from '../pure/realms.ts';
import { nodeSqlite } from '../system/originals.ts';

/** An exclusive lock on a data directory, held until it is closed or the process exits. */
export class DirectoryLock {
  readonly #database: DatabaseSync;

  /** Internal. Call `DirectoryLock.acquire` instead. */
  constructor(database: DatabaseSync) {
    this.#database = database;
  }

  /**
   * Acquires the lock by keeping a write transaction open on the SQLite file `path`. SQLite is used
   * because Node.js has no file locking API. The kernel releases SQLite's locks when the process
   * dies. The file stores the holder's process id, which other processes can read. It stays empty
   * if the disk has no room for that.
   *
   * @throws {QuorliteError} `locked` if another process holds the lock; `disk` on an I/O error
   */
  static acquire(path: string): DirectoryLock {
    try {
      return DirectoryLock.#take(path, process.pid);
    } catch (error) {
      const isFull = resultCodeOf(error) === SQLITE_FULL;
      if (!isFull && !isTorn(path, error)) throw error;
      // The file is never synced, so a crash can leave it half written. Empty it and try again.
      // This is safe even if another process has just locked the file, because truncating a file
      // does not release its locks. On a full disk, that removes the id of an earlier process.
      truncateSync(path);
      return DirectoryLock.#take(path, isFull ? null : process.pid);
    }
  }

  static #take(path: string, pid: number | null): DirectoryLock {
    const database = openDatabase(path);
    try {
      // Keep the rollback journal in memory, to avoid an extra file in the data directory.
      database.exec('PRAGMA journal_mode=MEMORY; PRAGMA synchronous=OFF');
      database.exec('BEGIN IMMEDIATE');
      if (pid !== null) database.exec(`PRAGMA user_version=${pid}; COMMIT; BEGIN IMMEDIATE`);
      return new DirectoryLock(database);
    } catch (error) {
      const failure = lockFailure(path, database, error);
      database.close();
      throw failure;
    }
  }

  close(): void {
    if (this.#database.isOpen) this.#database.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

const SQLITE_FULL = 13;

/** SQLite's result codes for a damaged file: SQLITE_CORRUPT and SQLITE_NOTADB. */
const UNREADABLE: ReadonlySet<unknown> = new Set([11, 26]);

/**
 * Whether `error` means that a crash left the lock file half written. Returns false if the file has
 * non-SQLite contents, because it may then belong to another program.
 */
function isTorn(path: string, error: unknown): boolean {
  if (!UNREADABLE.has(resultCodeOf(error))) return false;
  const start = readFileSync(path).subarray(0, 16);
  return start.every((byte) => byte === 0) || start.toString('latin1') === 'SQLite format 3\0';
}

/** Returns SQLite's result code in the cause of `error`, or null. */
function resultCodeOf(error: unknown): unknown {
  const cause = isError(error) ? error.cause : null;
  return isError(cause) && 'errcode' in cause ? cause.errcode : null;
}

function openDatabase(path: string): DatabaseSync {
  try {
    // Not imported, so that an older Node gets as far as `checkNodeVersion`.
    return new (nodeSqlite().DatabaseSync)(path);
  } catch (cause) {
    throw unusable(path, cause);
  }
}

function lockFailure(path: string, database: DatabaseSync, cause: unknown): QuorliteError {
  if (!/locked|busy/i.test(messageOf(cause))) {
    return unusable(path, cause);
  }
  const pid = holder(database);
  const who = pid === null ? 'another process' : `process ${pid}`;
  const reason =
    pid === process.pid
      ? 'this process has already opened this data directory; reuse that database, or close it ' +
        `first. If it has not, process ${pid} of another container uses the directory`
      : `${who} uses this data directory; stop it, or use another directory`;
  return new QuorliteError('locked', `Cannot lock ${path}: ${reason}`, { cause });
}

function unusable(path: string, cause: unknown): QuorliteError {
  const why = messageOf(cause);
  const isForbidden = /readonly|unable to open/i.test(why);
  const hint = isForbidden ? '. Check write permissions, or run as the owner of the files' : '';
  return new QuorliteError('disk', `Cannot lock ${path}: ${why}${hint}`, { cause });
}

function holder(database: DatabaseSync): number | null {
  try {
    const row = database.prepare('PRAGMA user_version').get();
    const pid = row?.['user_version'];
    return typeof pid === 'number' && pid > 0 ? pid : null;
  } catch {
    // The process that holds the lock is still writing its id, so the id cannot be read yet.
    return null;
  }
}
