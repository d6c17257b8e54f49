import { existsSync, realpathSync, rmSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

import { DirectoryLock } from '../../../base/disk/lock.ts';
import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { AppFile } from './app-file.ts';
import { CREATE_TABLES, FILE_VERSION, PREFIX, STATE } from './layout.ts';
import { quoted } from './sql-text.ts';

/** The oldest Node.js version whose node:sqlite has all the options we use, such as `defensive`. */
const NODE_MIN = '24.12';

/** The size of SQLite's page cache. A transaction that fits in it is written to disk only once. */
const CACHE_KIB = 65_536;

/**
 * Opens the application's file, or creates it.
 *
 * @throws {QuorliteError} `wrong-version` if a newer version of quorlite has used the file
 * @throws {QuorliteError} `configuration` if the file cannot be used for any other reason
 */
export function openFile(path: string): AppFile {
  let file: AppFile | null = null;
  try {
    if (!('enableDefensive' in DatabaseSync.prototype))
      throw new Error(`the sidecar needs Node.js ${NODE_MIN} or newer, not ${process.version}`);
    file = new AppFile(path);
    check(file);
    // With NORMAL, a power failure can lose the sidecar's latest commits. That is safe, because the
    // affected rows are then sent or received again.
    file.exec(`PRAGMA synchronous = NORMAL; PRAGMA cache_size = -${CACHE_KIB}`);
    // Skip CHECK constraints, because they may call functions that only the application defines.
    // They were already checked on the node where the row was written.
    file.exec('PRAGMA ignore_check_constraints = ON');
    return file;
  } catch (cause) {
    file?.[Symbol.dispose]();
    const { code } = QuorliteError.from(cause, 'configuration');
    throw new QuorliteError(code, `Cannot replicate ${path}: ${messageOf(cause)}`, { cause });
  }
}

/**
 * Locks an existing file, so that no other sidecar can use it.
 *
 * @throws {QuorliteError} `locked` if another sidecar holds the lock
 */
export function lockFile(path: string): Disposable {
  try {
    return DirectoryLock.acquire(lockPathOf(path));
  } catch (cause) {
    if (!(cause instanceof QuorliteError) || cause.code !== 'locked') throw cause;
    const text = `Cannot use ${path}: another sidecar replicates this file. Stop it first`;
    throw new QuorliteError('locked', text, { cause });
  }
}

/** Adds the sidecar's tables unless they exist. Must be called inside a write transaction. */
export function install(file: AppFile): void {
  if (isInstalled(file)) return;
  // Marmot, another replication tool, may have left tables and triggers in this file. Remove them,
  // because their names would conflict with the sidecar's.
  uninstall(file);
  file.exec(CREATE_TABLES);
}

/** Whether the file has the sidecar's tables. */
export function isInstalled(file: AppFile): boolean {
  return file.number('SELECT 1 FROM sqlite_schema WHERE name = ?', STATE) === 1;
}

/**
 * Removes everything that a sidecar has added to a file.
 *
 * @throws {QuorliteError} `locked` while a sidecar runs; `configuration` when there is no file
 */
export async function cleanUp(path: string): Promise<void> {
  const file = openExisting(path);
  let lock: Disposable | null = null;
  try {
    lock = lockFile(path);
    await file.write(() => uninstall(file));
    rmSync(lockPathOf(path));
  } finally {
    lock?.[Symbol.dispose]();
    file[Symbol.dispose]();
  }
}

/** Opens an existing file without requiring WAL mode. Throws if the file is missing. */
export function openExisting(path: string): AppFile {
  if (existsSync(path)) return new AppFile(path);
  throw new QuorliteError('configuration', `Cannot open ${path}: there is no such file`);
}

function uninstall(file: AppFile): void {
  const sql = `SELECT type, name FROM sqlite_schema WHERE name GLOB '${PREFIX}*'`;
  for (const [type, name] of file.all<[string, string]>(sql))
    file.exec(`DROP ${type} IF EXISTS ${quoted(name)}`);
}

function lockPathOf(path: string): string {
  return `${realpathSync(path)}-sidecar`;
}

function check(file: AppFile): void {
  const pragma = (name: string): string => file.all<[string]>(`PRAGMA ${name}`)[0]?.[0] ?? '';
  if (file.number('PRAGMA page_count') === 0) pragma('journal_mode = WAL');
  if (pragma('journal_mode') !== 'wal')
    throw new Error(
      `the database is not in WAL mode. Run: sqlite3 ${file.path} 'PRAGMA journal_mode=WAL'`,
    );
  if (pragma('encoding') !== 'UTF-8')
    throw new Error('the database uses UTF-16. Dump it, and load the dump into a UTF-8 database');
  if (isInstalled(file) && file.get('version') > FILE_VERSION)
    throw new QuorliteError(
      'wrong-version',
      'the database was used by a newer version of quorlite. Upgrade quorlite',
    );
}
