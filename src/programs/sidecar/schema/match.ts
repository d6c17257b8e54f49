import { foldName } from '../../../base/pure/text.ts';
import type { AppFile } from '../file/app-file.ts';
import { isSameSql } from '../file/sql-text.ts';
import { keyColumns } from './columns.ts';
import { idOf, isIncluded, type TablePatterns } from './objects.ts';
import { latestOf, type Revision } from './revision.ts';
import {
  forget,
  forgetVersions,
  loadTracked,
  markIncomplete,
  saveTracked,
  track,
  type Tracked,
} from './tracked.ts';

/** A local schema object, such as a table, with the history of its definition in the cluster. */
export interface Match {
  readonly tracked: Tracked;
  /** The object's revisions in the cluster; empty if the cluster does not have the object. */
  readonly history: readonly Revision[];
  /** The revisions that have not been applied to the local database yet. */
  readonly newer: readonly Revision[];
  /** Whether the application has changed this schema object since the last synchronization. */
  readonly isChanged: boolean;
}

/**
 * Pairs each schema object (such as a table) in the local file with its revisions, the successive
 * definitions that the cluster has stored for it. If the application has already changed the object
 * to match a pending revision, that revision is marked as applied.
 *
 * Objects that exist only in the cluster are returned with `sql: null`. The caller must hold the
 * file's write lock.
 */
export function match(
  file: AppFile,
  revisions: readonly Revision[],
  patterns: TablePatterns,
): Match[] {
  const histories = Map.groupBy(revisions, ({ object }) => object);
  const historyOf = (one: Revision | undefined): Revision[] =>
    histories.get(one?.object ?? 0) ?? [];
  const free = new Map([...latestOf(revisions)].filter(([, { sql }]) => sql !== null));
  const matches: Match[] = [];
  const unknown: Tracked[] = [];
  const all = loadTracked(file);
  const isJoining = all.every(({ revision, proposed }) => revision === 0 && proposed === null);
  for (const tracked of all) {
    const history = historyOf(revisions[tracked.revision - 1] ?? acceptedOf(tracked, revisions));
    const found = compare(file, tracked, history);
    const isDropped =
      history.at(-1)?.sql === null && (found.isChanged || tracked.object.sql === null);
    if (isDropped) forgetVersions(file, tracked.slot);
    if (history.length === 0 || isDropped) unknown.push(unbind(tracked));
    else matches.push(found);
    free.delete(history[0]?.object ?? 0);
  }
  for (const tracked of unknown) {
    const namesake =
      [...free.values()].find((one) => idOf(one) === idOf(tracked.object)) ??
      (isJoining ? droppedAs(tracked, revisions) : undefined);
    free.delete(namesake?.object ?? 0);
    if (namesake === undefined && tracked.object.sql === null) forget(file, tracked);
    else matches.push(compare(file, tracked, historyOf(namesake)));
  }
  for (const latest of free.values()) {
    const { kind, name, table } = latest;
    if (!isIncluded(latest, patterns)) markIncomplete(file, [latest.object]);
    else
      matches.push(compare(file, track(file, { kind, name, table, sql: null }), historyOf(latest)));
  }
  return matches;
}

/**
 * Records that a local schema object, such as a table, matches the cluster's definition `revision`.
 * Columns are matched by name, and each local column gets the id of its match.
 *
 * If `by` is 'name', the current column names are used. If it is 'proposedAs', the names are those
 * that the columns had when this node sent the object's definition to the cluster.
 */
export function bind(tracked: Tracked, revision: Revision, by: 'name' | 'proposedAs'): void {
  const ids = new Map(revision.columns.map(({ name, id }) => [foldName(name), id]));
  tracked.columns = tracked.columns.map((column) => {
    const name = column[by];
    return { ...column, id: name === null ? 0 : (ids.get(foldName(name)) ?? 0), proposedAs: null };
  });
  tracked.revision = revision.number;
  tracked.proposed = null;
}

/** Marks a local schema object, such as a table, as having no definition in the cluster. */
export function unbind(tracked: Tracked): Tracked {
  tracked.revision = 0;
  tracked.scanFrom = 0;
  tracked.proposed = null;
  tracked.columns = tracked.columns.map((column) => ({ ...column, id: 0 }));
  return tracked;
}

/**
 * Looks for a local index or trigger among those that the cluster has dropped, and returns the
 * revision that defined it. Returns undefined if the cluster no longer has the object's table.
 *
 * Without this check, a node that joins with an old copy of the file would re-create the object on
 * all nodes. A re-created unique index could cause valid rows to be deleted as duplicates.
 */
function droppedAs({ object }: Tracked, revisions: readonly Revision[]): Revision | undefined {
  if (object.kind !== 'index' && object.kind !== 'trigger') return undefined;
  const table = idOf({ kind: 'table', name: object.table });
  if (![...latestOf(revisions).values()].some((one) => one.sql !== null && idOf(one) === table))
    return undefined;
  return revisions.findLast((one) => idOf(one) === idOf(object) && isSameSql(one.sql, object.sql));
}

function acceptedOf({ proposed }: Tracked, revisions: readonly Revision[]): Revision | undefined {
  return revisions.findLast(
    ({ number, sql }) =>
      number > (proposed?.after ?? Infinity) && isSameSql(sql, proposed?.sql ?? null),
  );
}

function compare(file: AppFile, tracked: Tracked, history: readonly Revision[]): Match {
  const newer = (): Revision[] => history.filter(({ number }) => number > tracked.revision);
  // Release 0.2 gave join tables no key.
  const lacksKey = (one: Revision | undefined): boolean =>
    typeof one?.sql === 'string' &&
    keyColumns(one.columns).length === 0 &&
    keyColumns(tracked.columns).length > 0;
  const isChanged = (): boolean => {
    const base = history.find(({ number }) => number === tracked.revision);
    return !isSameSql(tracked.object.sql, base?.sql ?? null) || lacksKey(base);
  };
  // If the application altered the table, it may have written to new columns before the sidecar
  // began to track them. To find those writes, check every row of the table again.
  if (isChanged()) tracked.scanFrom = 0;
  const accepted = acceptedOf(tracked, newer());
  if (accepted !== undefined) bind(tracked, accepted, 'proposedAs');
  const same = newer().findLast(({ sql }) => isSameSql(sql, tracked.object.sql));
  if (same !== undefined && isChanged()) {
    if (tracked.revision === 0) tracked.scanFrom = same.number;
    bind(tracked, same, 'name');
  }
  saveTracked(file, tracked);
  return { tracked, history, newer: newer(), isChanged: isChanged() };
}
