/**
 * What a program finds in a folder. A SQLite file counts with what real SQLite recovers from it.
 */

import { checksum } from '../../src/base/disk/crc.ts';
import { textFrom } from '../../src/sqlite/execute/schema.ts';
import { SqliteError } from '../../src/sqlite/wasm/errors.ts';
import { type Content, type Folder, inodeAt } from './folder.ts';
import { Recording } from './recording.ts';

/** Describes all rows of a program's database. */
export const ROWS = `SELECT count(*) || ' rows, ' || total(k % 9973 * (rowid % 97 + 1) + length(v) +
  instr(v, x'00') + instr(substr(v, -300), x'00')) AS rows FROM t`;

/** What `rowsIn` says of a file that SQLite cannot use, as after a crash without a journal. */
export const DAMAGED = 'damaged';

const views = new WeakMap<Folder, readonly string[]>();
const knownRows = new WeakMap<Content, WeakMap<Content, string>>();
const checksums = new WeakMap<Content, number>();

/** Returns a line for each name. Journals and WALs show only in their databases. */
export function viewOf(folder: Folder): readonly string[] {
  const known = views.get(folder);
  if (known !== undefined) return known;
  const paths = [...folder.names.keys()]
    .filter((path) => !/\.db-(?:wal|journal)$/.test(path))
    .sort();
  const view = paths.map((path) => lineOf(folder, path, paths));
  views.set(folder, view);
  return view;
}

/** Describes the rows of a SQLite file, after SQLite has recovered a copy of the folder. */
export function rowsIn(folder: Folder, path: string): string {
  return new Recording(folder, null).withSqlite((open) => {
    const connection = open(path);
    try {
      connection.exec('PRAGMA locking_mode = EXCLUSIVE');
      if (textFrom(connection, 'PRAGMA integrity_check') !== 'ok') return DAMAGED;
      const isEmpty = textFrom(connection, 'SELECT count(*) FROM sqlite_schema') === '0';
      return isEmpty ? 'no table' : textFrom(connection, ROWS);
    } catch (error) {
      if (error instanceof SqliteError && error.cause === undefined) return DAMAGED;
      throw error;
    } finally {
      connection.close();
    }
  });
}

/** Most calls leave a SQLite file as it was. Only a journal can depend on further files. */
function knownRowsIn(folder: Folder, path: string): string {
  if (folder.names.has(`${path}-journal`)) return rowsIn(folder, path);
  const main = inodeAt(folder, path).content;
  const wal = folder.names.has(`${path}-wal`) ? inodeAt(folder, `${path}-wal`).content : main;
  const byWal = knownRows.get(main) ?? new WeakMap<Content, string>();
  const rows = byWal.get(wal) ?? rowsIn(folder, path);
  knownRows.set(main, byWal.set(wal, rows));
  return rows;
}

function lineOf(folder: Folder, path: string, paths: readonly string[]): string {
  const { mode, uid, target, content, xattrs } = inodeAt(folder, path);
  const first = paths.find((other) => folder.names.get(other) === folder.names.get(path));
  if (first !== path) return `${path}: a link of ${first}`;
  const extended = Object.entries(xattrs).map(([name, value]) => ` ${name}=${value}`);
  const attributes = `${path}: ${mode.toString(8)} of ${uid}${extended.sort().join('')}`;
  if (path.endsWith('.db')) return `${attributes}, ${knownRowsIn(folder, path)}`;
  const sum = checksums.get(content) ?? checksum(content.read());
  checksums.set(content, sum);
  return `${attributes}, ${target ?? `${content.size} bytes, ${sum}`}`;
}
