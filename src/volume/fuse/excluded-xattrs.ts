import fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';

import { type FileAccess, modeWithoutAcls } from '../core/acl.ts';
import { decodeXattrs, encodeXattrs, NO_XATTRS } from '../core/xattrs.ts';

const SCHEMA = `PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
  CREATE TABLE IF NOT EXISTS xattr (
    path TEXT PRIMARY KEY, mode INTEGER NOT NULL, data BLOB NOT NULL) STRICT, WITHOUT ROWID`;

/** A path and all below it. "0" is the character after "/". */
const SUBTREE = "path = :path OR (path > :path || '/' AND path < :path || '0')";

/**
 * Keeps the extended attributes of a volume's excluded files in a SQLite file beside their
 * directory, because Node cannot put them on the files. The file is made for the first attribute.
 */
export class ExcludedXattrs implements Disposable {
  readonly #file: string;
  #database: DatabaseSync | null;

  /** `local` is the directory of the excluded files. */
  constructor(local: string) {
    this.#file = `${local}-xattrs-1.db`;
    this.#database = fs.existsSync(this.#file) ? this.#open() : null;
  }

  /** Returns the access of the file at `path`, which has `diskMode` on the disk. */
  get(path: string, diskMode: number): FileAccess {
    const row = this.#database?.prepare('SELECT mode, data FROM xattr WHERE path = ?').get(path);
    const none = { mode: diskMode, xattrs: NO_XATTRS };
    if (row === undefined) return none;
    const access = { mode: Number(row['mode']), xattrs: decodeXattrs(row['data'] as Uint8Array) };
    // After a crash between the two changes, the row may be that of an earlier mode or file.
    return modeWithoutAcls(access) === diskMode ? access : none;
  }

  /** The file itself must have the mode that `modeWithoutAcls` returns. */
  set(path: string, { mode, xattrs }: FileAccess): void {
    if (xattrs.size === 0) {
      this.#database?.prepare('DELETE FROM xattr WHERE path = ?').run(path);
      return;
    }
    this.#database ??= this.#open();
    const replace = this.#database.prepare('REPLACE INTO xattr VALUES (?, ?, ?)');
    replace.run(path, mode, encodeXattrs(xattrs));
  }

  /** Follows the rename of a file or a directory. */
  move(path: string, to: string): void {
    const sql = 'UPDATE OR REPLACE xattr SET path = :to || substr(path, length(:path) + 1)';
    this.#database?.prepare(`${sql} WHERE ${SUBTREE}`).run({ path, to });
  }

  /** Forgets a path, and all below it. */
  remove(path: string): void {
    this.#database?.prepare(`DELETE FROM xattr WHERE ${SUBTREE}`).run({ path });
  }

  /** Makes all changes durable. Without any, it does not touch the disk. */
  sync(): void {
    this.#database?.exec('PRAGMA wal_checkpoint(FULL)');
  }

  [Symbol.dispose](): void {
    this.#database?.close();
  }

  #open(): DatabaseSync {
    // Node 22 prints a warning when this module is loaded.
    const sqlite = process.getBuiltinModule('node:sqlite');
    const database = new sqlite.DatabaseSync(this.#file);
    database.exec(SCHEMA);
    return database;
  }
}
