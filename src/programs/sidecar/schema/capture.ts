import { hash } from 'node:crypto';

import { BUILT_IN } from '../../../base/pure/built-in.ts';
import { foldName } from '../../../base/pure/text.ts';
import { quoted } from '../../../sqlite/text/quote.ts';
import type { AppFile } from '../file/app-file.ts';
import { FILE_VERSION, LOG, logNameOf, PREFIX } from '../file/layout.ts';
import { keyColumns, readColumns } from './columns.ts';
import { idOf, isIncluded, readObjects, type SchemaObject, type TablePatterns } from './objects.ts';
import { forget, loadTracked, saveTracked, track, type Tracked } from './tracked.ts';
import { captureSql, dropCapture, matchesKey, presentColumns, presentTables } from './triggers.ts';

/**
 * Adapts the sidecar's triggers and bookkeeping tables to the file's current schema. The caller
 * must hold the file's write lock. This function does not contact the cluster.
 *
 * Returns the ids of the tables that got new triggers. These tables must be scanned for changes
 * that the old triggers missed.
 */
export function followSchema(file: AppFile, patterns: TablePatterns): readonly number[] {
  for (const one of loadTracked(file).filter(({ object }) => !isIncluded(object, patterns))) {
    if (one.capture !== '') dropCapture(file, one.object.name);
    forget(file, one);
  }
  const objects = readObjects(file).filter((object) => isIncluded(object, patterns));
  const pairs = pairUp(file, objects);
  const before = readDigests(file);
  const changed = pairs
    .filter(([one, now]) => now.kind === 'table' && one.capture !== before(now))
    .map(([one]) => ({ one, names: presentColumns(file, one.object.name) }));
  // Drop all old triggers before creating new ones. A trigger is named after its table, so old and
  // new trigger names would collide if two tables have swapped names.
  for (const { one } of changed) if (one.capture !== '') dropCapture(file, one.object.name);
  for (const [one, now] of pairs) one.object = now;
  for (const { one, names } of changed) {
    // `names` is empty if the table had no capture triggers. Changes to its rows were then not
    // logged, so scan the whole table.
    if (names.length === 0) [one.scanFrom, one.missingRows] = [0, 'none'];
    if (one.object.sql !== null) capture(file, one, names);
  }
  const after = changed.length === 0 ? before : readDigests(file);
  for (const { one } of changed) one.capture = after(one.object);
  for (const [one] of pairs) saveTracked(file, one);
  return changed.map(({ one }) => one.slot);
}

/**
 * Pairs each tracked schema object, such as a table, with its current definition in `objects`. Also
 * starts tracking the objects that are new.
 */
function pairUp(file: AppFile, objects: readonly SchemaObject[]): [Tracked, SchemaObject][] {
  const isAwaited = (one: Tracked): boolean => one.object.sql === null && one.revision === 0;
  const all = loadTracked(file);
  const renamed = new Map<Tracked, string>();
  const presentName = presentTables(file);
  for (const one of all.filter(({ capture }) => capture !== '')) {
    const name = presentName(one.object.name);
    const id = idOf({ kind: 'table', name });
    if (id !== idOf(one.object)) renamed.set(one, id);
  }
  const targets = new Set(renamed.values());
  const free = new Map(objects.map((object) => [idOf(object), object]));
  // A migration often copies table `t` to `t_new`, drops `t`, and renames `t_new` to `t`. The
  // result must be tracked as the original `t`, not as `t_new`. So match renamed tables later than
  // tables that were not renamed.
  const rank = (one: Tracked): number => (isAwaited(one) ? 2 : Number(renamed.has(one)));
  const pairs = all
    .sort((a, b) => rank(a) - rank(b))
    .map((one): [Tracked, SchemaObject] => {
      const id = [renamed.get(one) ?? '', idOf(one.object)].find((each) => free.has(each)) ?? '';
      const now = free.get(id) ?? { ...one.object, sql: null };
      free.delete(id);
      if (!renamed.has(one) && targets.has(id)) one.copied = one.columns.map((column) => column.id);
      return [one, now];
    });
  for (const object of free.values()) pairs.push([track(file, object), object]);
  return pairs;
}

/**
 * Returns a function that computes a digest of a table's schema. When the digest changes, the
 * sidecar recreates its capture triggers, which log changed rows.
 *
 * The capture triggers must fire before the application's triggers, and SQLite fires the newest
 * trigger first. So the digest also changes when the application adds a trigger. The recreated
 * capture triggers are then the newest again.
 */
function readDigests(file: AppFile): (table: SchemaObject) => string {
  // Read all tables in one query. sqlite_schema has no index, so each lookup would be a full scan.
  const select = `SELECT tbl_name, sql FROM sqlite_schema WHERE sql NOT LIKE 'CREATE INDEX%'
    ORDER BY type, iif(type = 'trigger', rowid, name)`;
  const tables = Map.groupBy(file.all<[string, string]>(select), ([table]) => foldName(table));
  return ({ name, sql }) => {
    const statements = tables.get(foldName(name))?.map((row) => row.slice(1)) ?? [];
    // The triggers fail if a tool has dropped their helper table.
    const helper = foldName(`${logNameOf(name)}_replaced`);
    const usesHelper = statements.some(([text]) =>
      foldName(text ?? '').includes(`delete from ${quoted(helper)}`),
    );
    if (usesHelper && !tables.has(helper)) statements.push([helper]);
    return sql === null ? '' : hash('sha256', JSON.stringify([FILE_VERSION, statements]), 'base64');
  };
}

/**
 * Creates a table's capture triggers. `names` lists the columns that the previous triggers
 * captured, under their current names (the application may have renamed them).
 */
function capture(file: AppFile, one: Tracked, names: readonly string[]): void {
  const { slot, columns: old } = one;
  const { name } = one.object;
  const before = old.map((column) => foldName(column.name));
  const columns = readColumns(file, name);
  const sources = columns.map((column) => {
    const wanted = foldName(column.name);
    const moved = names.findIndex((now, at) => now === wanted && before[at] !== wanted);
    return moved >= 0 ? moved : before.findIndex((was, at) => (names[at] ?? was) === wanted);
  });
  one.columns = columns.map((column, at) => {
    const { id = 0, proposedAs = null } = old[sources[at] ?? -1] ?? {};
    return { ...column, id, proposedAs };
  });
  const isSameKey =
    keyColumns(old).length === keyColumns(columns).length &&
    columns.every(({ keyPlace }, at) => keyPlace === (old[sources[at] ?? -1]?.keyPlace ?? 0));
  if (!isSameKey) file.run(`DELETE FROM ${LOG} WHERE slot = ?`, slot);
  // The statements below fail if the table uses a custom collation or function, because those exist
  // only on the application's connection.
  const refusal = file.attempt(() => {
    if (keyColumns(columns).length === 0) return;
    widenLog(file, columns.length);
    if (isSameKey && sources.some((source, at) => source !== at)) rewriteLog(file, one, sources);
    one.hasOwnRows ||= !isSameKey && file.number(`SELECT 1 FROM ${quoted(name)} LIMIT 1`) === 1;
    for (const sql of captureSql(file, { slot, name, columns })) file.exec(sql);
  });
  if (refusal !== null) file.run(`DELETE FROM ${LOG} WHERE slot = ?`, slot);
}

/** Returns the number of values that an entry of the change log can have. */
export function logWidth(file: AppFile): number {
  return file.number(`SELECT count(*) FROM ${BUILT_IN}.pragma_table_info('${LOG}')
    WHERE name GLOB 'val_*'`);
}

function widenLog(file: AppFile, width: number): void {
  for (let at = logWidth(file) + 1; at <= width; at++)
    file.exec(`ALTER TABLE ${LOG} ADD COLUMN val_${at}`);
}

/**
 * Rewrites a table's change log entries after its columns have changed. The values of new columns
 * were not logged, so they are read from the table.
 */
function rewriteLog(file: AppFile, { slot, object, columns }: Tracked, sources: number[]): void {
  const logged = (at: number): string => `${PREFIX}.val_${(sources[at] ?? 0) + 1}`;
  const isRow = matchesKey(keyColumns(columns), (column) => logged(columns.indexOf(column)));
  const assignments = columns.map(({ name }, at) => {
    const present = `(SELECT ${quoted(name)} FROM ${quoted(object.name)} WHERE ${isRow})`;
    return `val_${at + 1} = ${sources[at] === -1 ? present : logged(at)}`;
  });
  file.exec(`UPDATE ${LOG} AS ${PREFIX} SET ${assignments.join()} WHERE slot = ${slot}`);
}
