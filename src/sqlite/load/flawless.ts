/** A faster way to the result of a full `checkDatabase`, for the usual file that has no finding. */

import type { DiskFile } from '../../base/disk/disk.ts';
import { BUILT_IN } from '../../base/pure/built-in.ts';
import { literal } from '../text/names.ts';
import type { Connection } from '../wasm/connection.ts';
import { SqliteError } from '../wasm/errors.ts';
import { overfullIndexes, textRows } from './check.ts';
import { confirmIndexes, type PlainIndex, type PlainTable, ROWID } from './index-check.ts';

const TABLES = `SELECT name, type <> 'virtual' AND NOT wr FROM ${BUILT_IN}.pragma_table_list
  WHERE schema = 'main' AND type <> 'view'`;
const ROOTS = 'SELECT name, rootpage FROM sqlite_schema WHERE rootpage > 0';

/**
 * Returns true if a full check would find nothing, and false if one is needed. `file` has the bytes
 * of the database, in pages of 4096 bytes.
 */
export function isFlawless(connection: Connection, file: Pick<DiskFile, 'read'>): boolean {
  const passes = (pragma: string): boolean =>
    textRows(connection, `PRAGMA ${pragma}`).join() === 'ok';
  try {
    connection.exec('PRAGMA ignore_check_constraints = ON');
    const tables = plainTables(connection);
    const hasGain = tables.some(({ plain }) => plain !== null && plain.indexes.length > 0);
    if (!hasGain || !passes('quick_check(1)')) return false;
    const areRight = tables.every(
      ({ name, plain }) =>
        (plain !== null && confirmIndexes(file, plain)) ||
        passes(`integrity_check(${literal(name)})`),
    );
    return areRight && [...overfullIndexes(connection, null)].length === 0;
  } catch (error) {
    // The full check meets the same error, and explains it.
    if (error instanceof SqliteError && error.cause === undefined) return false;
    throw error;
  }
}

/** Lists the tables, each with its layout if it is plain. Lists none if a name is not UTF-8. */
export function plainTables(connection: Connection): { name: string; plain: PlainTable | null }[] {
  const roots = new Map(textRows(connection, ROOTS).map(([name, root]) => [name, Number(root)]));
  const tables = textRows(connection, TABLES);
  if ([...roots.keys(), ...tables].join().includes('\uFFFD')) return [];
  return tables.map(([name = '', hasRowid]) => ({
    name,
    plain: hasRowid === '1' ? plainTable(connection, name, roots) : null,
  }));
}

function plainTable(
  connection: Connection,
  name: string,
  roots: ReadonlyMap<string | undefined, number>,
): PlainTable | null {
  const ask = (values: string, pragma: string, of: string): string[][] =>
    textRows(
      connection,
      `SELECT ${values} FROM ${BUILT_IN}.pragma_${pragma}(${literal(of)}, 'main')`,
    );
  const root = roots.get(name);
  const stored = ask('hidden, pk, dflt_value NOT NULL', 'table_xinfo', name);
  if (root === undefined || stored.some(([hidden]) => hidden !== '0')) return null;
  const listed = ask('name, "unique", partial, origin', 'index_list', name);
  // A primary key without an index is the rowid.
  const hasKeyIndex = listed.some((index) => index[3] === 'pk');
  const alias = hasKeyIndex ? ROWID : stored.findIndex(([, key]) => key === '1');
  const indexes: PlainIndex[] = [];
  for (const [index = '', unique, partial] of listed) {
    const keys = ask(
      `cid, "desc", cid >= ${ROWID} AND coll = 'BINARY' COLLATE NOCASE`,
      'index_xinfo',
      index,
    );
    const indexRoot = roots.get(index);
    if (indexRoot === undefined || partial !== '0' || keys.some((key) => key[2] !== '1'))
      return null;
    const columns = keys.map(([number, descends]) => ({
      number: Number(number) === alias ? ROWID : Number(number),
      isDescending: descends === '1',
      hasDefault: stored[Number(number)]?.[2] === '1',
    }));
    indexes.push({ root: indexRoot, isUnique: unique === '1', columns });
  }
  return { root, indexes };
}
