/**
 * Copies a database row by row, with its rowids. Unlike VACUUM, this can change the encoding and
 * remove reserved bytes.
 */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { foldName } from '../../base/pure/text.ts';
import { expectCodes } from '../execute/stored-codes.ts';
import { callsSoundex } from '../functions/soundex.ts';
import { literal } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import { textRows } from './check.ts';
import { defaultsOf, type Utf16, valuesOf, withoutMarks } from './utf16.ts';

/** The objects that have pages. SQLite's own tables come after those that make it create them. */
const STORED = `SELECT type, name, sql FROM sqlite_schema WHERE rootpage > 0 AND sql NOT NULL
  ORDER BY type = 'index', name LIKE 'sqlite\\_%' ESCAPE '\\', rowid`;

/**
 * Fills the empty database `to`. Both connections must belong to the same `Sqlite`. With `utf16`,
 * `convertSchema` must have run on `from`.
 */
export function rebuild(from: Connection, to: Connection, utf16: Utf16 | null): void {
  // Definitions can have bytes that are not UTF-8.
  from.withBytes(() => to.withBytes(() => copyAll(from, to, utf16)));
}

function copyAll(from: Connection, to: Connection, utf16: Utf16 | null): void {
  for (const name of ['auto_vacuum', 'application_id', 'user_version'])
    to.exec(`PRAGMA ${name} = ${textRows(from, `PRAGMA ${name}`).join()}`);
  to.exec('BEGIN');
  if (textRows(from, STORED).some(([, , sql = '']) => callsSoundex(sql))) expectCodes(to);
  to.isDefensive = false;
  to.exec('PRAGMA writable_schema = ON; PRAGMA ignore_check_constraints = ON');
  for (const [type, name = '', sql = ''] of textRows(from, STORED, 'latin1')) {
    if (name === 'sqlite_sequence')
      to.exec('CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq); DELETE FROM sqlite_sequence');
    else {
      // Only the first statement counts, as when SQLite reads a schema.
      const { statement } = to.prepare(withoutMarks(sql));
      statement?.step();
      statement?.finalize();
    }
    if (type !== 'table') continue;
    const { rowid, columns } = columnsOf(to, name);
    const all = rowid === null ? columns : [rowid, ...columns];
    copyRows(from, to, { name, columns: all, where: '1', utf16 });
  }
  const columns = ['type', 'name', 'tbl_name', 'rootpage', 'sql'];
  copyRows(from, to, {
    name: 'sqlite_schema',
    columns,
    where: 'NOT ifnull(rootpage, 0)',
    utf16: null,
  });
  to.exec('COMMIT');
}

/**
 * Returns the quoted columns of a table that are not generated, and a name for its rowid unless
 * that is one of them. Call it within `Connection.withBytes`.
 */
export function columnsOf(
  connection: Connection,
  table: string,
): { readonly rowid: string | null; readonly columns: readonly string[] } {
  const of = (pragma: string): string => `${BUILT_IN}.pragma_${pragma}(${literal(table)})`;
  const has = (rows: string): boolean =>
    textRows(connection, `SELECT name FROM ${rows}`).length > 0;
  const all = textRows(connection, `SELECT name, hidden, pk FROM ${of('table_xinfo')}`, 'latin1');
  const columns = all.filter(([, hidden]) => hidden === '0').map(([name = '']) => quoted(name));
  // A table WITHOUT ROWID is an index as well. A primary key without an index is the rowid.
  const isKey =
    all.some(([, , pk]) => pk !== '0') && !has(`${of('index_list')} WHERE origin = 'pk'`);
  if (isKey || has(of('index_info'))) return { rowid: null, columns };
  const isFree = (alias: string): boolean => all.every(([name = '']) => foldName(name) !== alias);
  return { rowid: ['rowid', '_rowid_', 'oid'].find(isFree) ?? null, columns };
}

/** The rows to copy, and the encoding of their text unless it is UTF-8. */
interface Rows {
  readonly name: string;
  readonly columns: readonly string[];
  readonly where: string;
  readonly utf16: Utf16 | null;
}

function copyRows(from: Connection, to: Connection, { name, columns, where, utf16 }: Rows): void {
  const table = quoted(name);
  const values = columns.map(utf16 === null ? (): string => '?' : defaultsOf(to, name)).join();
  const select = `SELECT ${columns.join()} FROM ${table} NOT INDEXED WHERE ${where}`;
  const rows = from.prepare(select).statement;
  const insert = to.prepare(
    `INSERT OR ABORT INTO ${table}(${columns.join()}) VALUES(${values})`,
  ).statement;
  while (rows?.step() === true) {
    if (utf16 === null) insert?.bindRow(rows);
    else insert?.bind(valuesOf(rows, utf16));
    insert?.step();
    insert?.reset();
  }
  insert?.finalize();
  rows?.finalize();
}
