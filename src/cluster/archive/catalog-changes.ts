/** Turns changes of the catalog into changes of the manifest. Nothing here does I/O. */

import { isDeepStrictEqual } from 'node:util';

import { must } from '../../base/pure/assert.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { Ancestry } from '../../database/state/runs.ts';
import type { Start } from '../catalog/archive-notes.ts';
import type { NameRow } from '../catalog/name-rows.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import { namesIn } from '../history/holders.ts';
import { settingsAnew } from '../history/publish.ts';
import { type Archived, groupOf, keyOf, type Manifest, type Step } from './manifest.ts';
import { ArchiveAhead } from './sources.ts';

/** How many earlier names of a database are kept. */
const RENAMES_MAX = 1000;

/** What a log object says about the catalog. */
export type CatalogChange = Pick<Step, 'users' | 'appVersion' | 'clocks'> & {
  readonly databases: Readonly<Record<string, Archived>>;
};

/** The catalog to which the manifest is brought. */
export interface Goal {
  readonly cluster: ClusterId;
  readonly catalog: Catalog;
  /** An earlier catalog that the manifest matches. With null, every database is compared. */
  readonly matched: Catalog | null;
  /** The rows in the catalog's `names` of `groupsToCompare` and `openGroupsIn`, by group. */
  readonly names: ReadonlyMap<GroupId, readonly NameRow[]>;
  /** Which of those groups are the metadata of a left-out volume. */
  readonly leftOut: Pick<ReadonlySet<GroupId>, 'has'>;
  /** Set if the branch, or a log that release 0.8 has taken over, continues an earlier past. */
  readonly start: Start | null;
  /** The states of the groups with which a new branch begins. */
  readonly inherited: ReadonlyMap<GroupId, Ancestry>;
  /** The time of the next log object. */
  readonly timeMs: number;
  /** Whether a stamp is before the retention. */
  readonly isOld: (stampMs: number) => boolean;
}

/**
 * Returns what the manifest lacks of the catalog.
 *
 * @throws {QuorliteError} `wrong-cluster` if it has a database that the catalog never had
 */
export function changeTo(manifest: Manifest, goal: Goal): CatalogChange {
  const { cluster, catalog, matched, start } = goal;
  if (catalog === matched) return { databases: {} };
  const databases: Record<string, Archived> = {};
  // What has ended before the start is in an earlier branch, or under an earlier cluster.
  const startMs = start?.sinceMs ?? null;
  for (const key of keysToCompare(manifest, goal)) {
    const known = manifest.databases[key];
    const group = groupOf(key);
    const record = key === keyOf(cluster, group) ? holderIn(catalog, group) : null;
    if (record !== null) {
      const { endedMs } = record;
      const isEarlier = (stampMs: number): boolean =>
        start?.retired?.has(group) ??
        (stampMs < (startMs ?? 0) && isInherited(goal.names.get(group)?.at(-1), start));
      if (known === undefined && endedMs !== null && (isEarlier(endedMs) || goal.isOld(endedMs)))
        continue;
      const archived = describe(record, known, goal);
      if (!isDeepStrictEqual(archived, known)) databases[key] = archived;
    } else if (known?.ending === null) {
      if (group > catalog.newestId) throw new ArchiveAhead('databases', null);
      databases[key] = describeGone(known, goal.names.get(group) ?? [], goal);
    }
  }
  const users = catalog.users === matched?.users ? null : [...catalog.users.entries()];
  const clocks = Object.entries(catalog.clocks).filter(
    ([node, readings]) => !isDeepStrictEqual(readings, manifest.clocks?.[node]),
  );
  const { version: appVersion } = catalog.orders;
  return {
    databases,
    ...(appVersion === (manifest.appVersion ?? null) ? {} : { appVersion }),
    ...(clocks.length === 0 ? {} : { clocks: Object.fromEntries(clocks) }),
    ...(users === null || isDeepStrictEqual(users, manifest.users) ? {} : { users }),
  };
}

/** Returns the groups that may differ from the manifest, in the order of their creation. */
export function groupsToCompare({
  catalog,
  matched,
}: Pick<Goal, 'catalog' | 'matched'>): GroupId[] {
  const groups = (['databases', 'retired'] as const).flatMap((table) =>
    matched === null ? [...catalog[table].keys()] : catalog[table].changedSince(matched[table]),
  );
  const differs = (group: GroupId): boolean =>
    matched === null || !isSame(holderIn(matched, group), holderIn(catalog, group));
  return [...new Set(groups)].filter(differs).sort((a, b) => a - b);
}

/** Returns the groups of a cluster that may still get entries. The catalog may lack some. */
export function openGroupsIn({ databases }: Manifest, cluster: ClusterId): GroupId[] {
  const open = Object.keys(databases).filter((key) => databases[key]?.ending === null);
  return open.filter((key) => key === keyOf(cluster, groupOf(key))).map(groupOf);
}

function keysToCompare(manifest: Manifest, goal: Goal): Set<string> {
  const keys = [...goal.names.keys()].map((group) => keyOf(goal.cluster, group));
  return new Set(goal.matched === null ? [...Object.keys(manifest.databases), ...keys] : keys);
}

/** Returns the record of a group that is or was a database. */
function holderIn({ databases, retired }: Catalog, group: GroupId): DatabaseRecord | null {
  const record = databases.get(group) ?? retired.get(group);
  return record === undefined || record.name === null ? null : record;
}

function isSame(a: DatabaseRecord | null, b: DatabaseRecord | null): boolean {
  if (a === null || b === null) return a === b;
  return (
    a.name === b.name && a.named === b.named && a.endedMs === b.endedMs && a.stored === b.stored
  );
}

function describe(record: DatabaseRecord, known: Archived | undefined, goal: Goal): Archived {
  const { cluster, timeMs } = goal;
  const { begins, endedMs } = record;
  const name = must(record.name, () => `Group ${record.id} has no name`);
  const lineage = keyOf(cluster, record.lineage);
  const before = known ?? { name, sinceMs: timeMs, renames: [], spans: [], ending: null };
  const rows = goal.names.get(record.id) ?? [];
  const names = namesOf(before, { name, rows }, startOf(known, goal));
  const settings = settingsAnew(record);
  const inherited = names.namedMs === goal.start?.sinceMs && goal.inherited.get(record.id);
  const facts = { name, lineage, begins, endedMs, settings, ...(inherited && { inherited }) };
  const described = { ...before, ...names, ...facts };
  return goal.leftOut.has(record.id) ? { ...described, isLeftOut: true } : described;
}

/** Ends a group that was erased or has expired. The catalog still has the rows of its names. */
function describeGone(known: Archived, rows: readonly NameRow[], goal: Goal): Archived {
  const { name = known.name, until = null } = rows.at(-1) ?? {};
  const names = namesOf(known, { name, rows }, startOf(known, goal));
  const endedMs = known.endedMs ?? until ?? goal.timeMs;
  return { ...known, ...names, name, endedMs, ending: 'lost' };
}

/** A group that release 0.3 has archived may be younger than its cluster, but has no row. */
function startOf(known: Archived | undefined, { start }: Goal): Start | null {
  return known !== undefined && known.order === undefined ? null : start;
}

/** Adds what the catalog's rows say about the names of a group to what the archive knows. */
function namesOf(
  known: Pick<Archived, 'renames' | 'namedMs' | 'order'>,
  { name, rows }: { readonly name: string; readonly rows: readonly NameRow[] },
  start: Start | null,
): Pick<Archived, 'renames' | 'namedMs' | 'order'> {
  const added = namesIn(
    rows.filter(({ id }) => id >= (known.order ?? 0)),
    name,
  );
  const isFirst = known.order === undefined;
  // A recovered cluster has the rows of the earlier one, whose names the archive has already.
  const isOwn = (_: unknown, at: number): boolean => !isFirst || !isInherited(rows[at + 1], start);
  const renames = [...known.renames, ...added.renames.filter(isOwn)];
  const firstMs = start !== null && isInherited(rows[0], start) ? start.sinceMs : added.namedMs;
  const namedMs = known.namedMs ?? (isFirst && known.renames.length === 0 ? firstMs : null);
  return {
    renames: renames.slice(-RENAMES_MAX),
    ...(namedMs === null ? {} : { namedMs }),
    order: Math.max(added.order, known.order ?? 0),
  };
}

/** Whether a row is from before the cluster's start. Stamps decide only if nothing else can. */
function isInherited(row: NameRow | undefined, start: Start | null): boolean {
  if (start === null) return false;
  if (row === undefined || row.since === null) return true;
  return start.lastRow === Infinity ? row.since <= start.sinceMs : row.id <= start.lastRow;
}
