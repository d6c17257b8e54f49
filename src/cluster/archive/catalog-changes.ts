/** Turns changes of the catalog into changes of the manifest. Nothing here does I/O. */

import { isDeepStrictEqual } from 'node:util';

import { must } from '../../base/pure/assert.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import { settingsAnew } from '../history/publish.ts';
import { type Archived, groupOf, keyOf, type Manifest, type Step } from './manifest.ts';
import { copied } from './sources.ts';

/** How many earlier names of a database are kept. */
const RENAMES_MAX = 32;

/** What a log object says about the catalog. */
export type CatalogChange = Pick<Step, 'users' | 'follows'> & {
  readonly databases: Readonly<Record<string, Archived>>;
};

/** The catalog to which the manifest is brought. */
export interface Goal {
  readonly cluster: ClusterId;
  readonly catalog: Catalog;
  /** An earlier catalog that the manifest matches. With null, every database is compared. */
  readonly matched: Catalog | null;
  /** The time of the next log object, and the start of the retention. */
  readonly timeMs: number;
  readonly oldestMs: number;
}

/**
 * Returns what the manifest lacks of the catalog.
 *
 * @throws {QuorliteError} `wrong-cluster` if it has a database that the catalog never had
 */
export function changeTo(manifest: Manifest, goal: Goal): CatalogChange {
  const { cluster, catalog, matched, timeMs } = goal;
  if (catalog === matched) return { databases: {} };
  const databases: Record<string, Archived> = {};
  const isOwn = manifest.cluster === cluster;
  const follows = isOwn ? null : manifest.cluster;
  // What ended before a takeover is in the archive under the earlier cluster.
  const oldestMs = Math.max(goal.oldestMs, follows === null ? manifest.takenMs : timeMs);
  for (const key of keysToCompare(manifest, goal)) {
    const known = manifest.databases[key];
    const group = groupOf(key);
    const record = key === keyOf(cluster, group) ? holderIn(catalog, group) : null;
    if (record !== null) {
      if (known === undefined && (record.endedMs ?? Infinity) < oldestMs) continue;
      const archived = describe(record, known, goal);
      if (!isDeepStrictEqual(archived, known)) databases[key] = archived;
    } else if (known?.ending === null) {
      if (isOwn && group > catalog.newestId) throw copied();
      const endedMs = known.endedMs ?? timeMs;
      databases[key] = { ...known, endedMs, ending: isOwn ? 'lost' : 'whole' };
    }
  }
  const users = [...catalog.users];
  return {
    databases,
    ...(isDeepStrictEqual(users, manifest.users) ? {} : { users }),
    ...(follows === null ? {} : { follows }),
  };
}

/** Returns the keys of the groups that may differ. New ones are in the order of their creation. */
function keysToCompare(manifest: Manifest, { cluster, catalog, matched }: Goal): Set<string> {
  const groups = new Set<GroupId>();
  for (const { databases, retired } of matched === null ? [catalog] : [matched, catalog])
    for (const records of [databases, retired])
      for (const group of records.keys())
        if (matched === null || !isSame(holderIn(matched, group), holderIn(catalog, group)))
          groups.add(group);
  const keys = [...groups].sort((a, b) => a - b).map((group) => keyOf(cluster, group));
  return new Set(matched === null ? [...Object.keys(manifest.databases), ...keys] : keys);
}

/** Returns the record of a group that is or was a database. */
function holderIn({ databases, retired }: Catalog, group: GroupId): DatabaseRecord | null {
  const record = databases.get(group) ?? retired.get(group);
  return record === undefined || record.name === null ? null : record;
}

function isSame(a: DatabaseRecord | null, b: DatabaseRecord | null): boolean {
  if (a === null || b === null) return a === b;
  return a.name === b.name && a.endedMs === b.endedMs && a.stored === b.stored;
}

function describe(record: DatabaseRecord, known: Archived | undefined, goal: Goal): Archived {
  const { cluster, timeMs } = goal;
  const { begins, endedMs } = record;
  const name = must(record.name, () => `Group ${record.id} has no name`);
  const lineage = keyOf(cluster, record.lineage);
  const before = known ?? { name, sinceMs: timeMs, renames: [], spans: [], ending: null };
  const renamed = before.name === name ? [] : [{ name: before.name, untilMs: timeMs }];
  const renames = [...before.renames, ...renamed].slice(-RENAMES_MAX);
  return { ...before, name, lineage, begins, endedMs, renames, settings: settingsAnew(record) };
}
