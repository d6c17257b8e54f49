// Migrates the schema objects in the application's file to the cluster's definitions.

import { BUILT_IN } from '../../../base/pure/built-in.ts';
import { foldName } from '../../../base/pure/text.ts';
import { quoted } from '../../../sqlite/text/quote.ts';
import type { AppFile } from '../file/app-file.ts';
import { PREFIX } from '../file/layout.ts';
import { isSameSql, listIn, textBetween, wordOf } from '../file/sql-text.ts';
import { type Cell, cellColumn, cellFromHex, cellParameter } from '../rows/cell.ts';
import { hasRowidKey, keyColumns, readColumns } from './columns.ts';
import { dropSql, type SchemaObject } from './objects.ts';
import type { Revision, SharedColumn } from './revision.ts';
import type { Tracked } from './tracked.ts';
import { matchesKey } from './triggers.ts';

/** Creates a schema object. Does nothing if `sql` is null, which marks a dropped object. */
export function create(file: AppFile, { sql }: SchemaObject): void {
  if (sql !== null) file.run(sql);
}

/**
 * Fills a new full-text index from its content table. Does nothing for other objects. If the index
 * stayed empty, deleting a row that was never indexed would corrupt it. See
 * https://www.sqlite.org/fts5.html#external_content_table_pitfalls
 */
export function fillIndex(file: AppFile, { kind, name, sql }: SchemaObject): void {
  if (kind !== 'virtual' || !/\busing\W+fts[45]\b/i.test(sql ?? '')) return;
  // A contentless index cannot be rebuilt, so ignore a failure.
  file.attempt(() => file.exec(`INSERT INTO ${quoted(name)} (${quoted(name)}) VALUES ('rebuild')`));
}

/** Renames a table and its columns to match `target`. */
export function rename(file: AppFile, { object, columns }: Tracked, target: Revision): void {
  const alter = `ALTER TABLE ${quoted(target.name)}`;
  if (foldName(object.name) !== foldName(target.name))
    file.exec(`ALTER TABLE ${quoted(object.name)} RENAME TO ${quoted(target.name)}`);
  const moved = columns.flatMap(({ id, name }, at) => {
    const to = target.columns.find((column) => column.id === id)?.name ?? null;
    const taker = target.columns.find((column) => foldName(column.name) === foldName(name));
    const isInTheWay = id > 0 && taker !== undefined && taker.id !== id;
    return (to ?? name) !== name || isInTheWay ? [{ name, to, spare: `${PREFIX}${at}` }] : [];
  });
  // Rename in two steps, because a column may take the name of another one.
  for (const { name, spare } of moved) file.exec(`${alter} RENAME ${quoted(name)} TO ${spare}`);
  for (const { to, spare } of moved)
    if (to !== null) file.exec(`${alter} RENAME ${spare} TO ${quoted(to)}`);
}

/** Alters a table to match `target`: adds columns if that is enough, otherwise rebuilds it. */
export function reshape(file: AppFile, target: Revision): void {
  const sql = target.sql ?? '';
  const select = `SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE`;
  const present = (): string => file.all<[string]>(select, target.name)[0]?.[0] ?? '';
  const known = new Set(listIn(present()).items.map(([first]) => wordOf(first)));
  const added = listIn(sql).items.filter(([first]) => !known.has(wordOf(first)));
  file.attempt(() => {
    for (const column of added)
      file.run(`ALTER TABLE ${quoted(target.name)} ADD COLUMN ${textBetween(sql, column)}`);
  });
  if (!isSameSql(present(), sql)) rebuild(file, target, 'abort');
}

/**
 * Recreates a table with the definition in `target`, and copies its rows. If a row violates a new
 * constraint, the policy `abort` throws, `skip` leaves the row out, and a function gets its cells.
 */
export function rebuild(
  file: AppFile,
  target: Revision,
  policy: 'abort' | 'skip' | ((cells: readonly Cell[]) => void),
): void {
  const table = quoted(target.name);
  const attached = file.all<[string]>(
    `SELECT sql FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND type != 'table'
     AND sql NOT NULL AND name NOT GLOB '${PREFIX}*'`,
    target.name,
  );
  const old = new Set(readColumns(file, target.name).map(({ name }) => foldName(name)));
  const kept = target.columns.filter(({ name }) => old.has(foldName(name)));
  const added = target.columns.filter((column) => !kept.includes(column));
  const hasRowid = (): boolean =>
    file.number(`SELECT wr FROM ${BUILT_IN}.pragma_table_list(?)`, target.name) === 0;
  const sequence = readSequence(file, target.name);
  // The unary plus removes the column's type affinity, so SQLite copies the values unconverted.
  const copied = kept.map(({ name }, at) => `, +${quoted(name)} AS c${at}`).join('');
  const rowid = hasRowid() ? '_rowid_' : 'NULL';
  file.exec(`CREATE TEMP TABLE ${PREFIX}old AS SELECT ${rowid} AS id ${copied} FROM ${table}`);
  file.exec(dropSql(target));
  create(file, target);
  const names = [...kept, ...added].map(({ name }) => quoted(name));
  const values = [...kept.map((_, at) => `c${at}`), ...added.map((_, at) => cellParameter(at))];
  // Preserve the rowids, because a full-text index may refer to them.
  if (hasRowid() && !hasRowidKey(file, target.name)) {
    names.push('_rowid_');
    values.push('id');
  }
  file.run(
    `INSERT OR ${policy === 'abort' ? 'ABORT' : 'IGNORE'} INTO ${table} (${names.join()})
     SELECT ${values.join()} FROM ${PREFIX}old`,
    ...added.map(({ absent }) => cellFromHex(absent)),
  );
  if (typeof policy === 'function') for (const cells of leftOut(file, target, kept)) policy(cells);
  file.exec(`DROP TABLE ${PREFIX}old`);
  if (sequence !== null)
    file.run('UPDATE sqlite_sequence SET seq = max(seq, ?) WHERE name = ?', sequence, target.name);
  for (const [sql] of attached) {
    if (policy === 'skip') file.attempt(() => file.run(sql));
    else file.run(sql);
  }
}

/** Yields the rows that `rebuild` could not copy. `kept` are the columns of its temporary table. */
function* leftOut(
  file: AppFile,
  target: Revision,
  kept: readonly SharedColumn[],
): Generator<Cell[]> {
  const old = (column: SharedColumn): string => `${PREFIX}old.c${kept.indexOf(column)}`;
  const sql = `SELECT ${kept.map((column) => cellColumn(old(column))).join()}
    FROM ${PREFIX}old WHERE NOT EXISTS
    (SELECT 1 FROM ${quoted(target.name)} WHERE ${matchesKey(keyColumns(target.columns), old)})`;
  for (const row of file.prepare(sql).iterate() as Iterable<never>)
    yield target.columns.map((column) =>
      kept.includes(column)
        ? ((row as Cell[])[kept.indexOf(column)] ?? null)
        : cellFromHex(column.absent),
    );
}

/** Reads a table's AUTOINCREMENT counter; null if it has none. */
function readSequence(file: AppFile, table: string): bigint | null {
  if (!file.hasTable('sqlite_sequence')) return null;
  const [row] = file.all<[bigint]>('SELECT seq FROM sqlite_sequence WHERE name = ?', table);
  return row?.[0] ?? null;
}
