/**
 * Databases with the same setting, team and nodes form a *cohort*. A cluster has few of them, so
 * decisions about placement look at cohorts, and cost the same with any number of databases.
 */

import { must } from '../../../base/pure/assert.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { Catalog, DatabaseRecord } from '../records.ts';
import { SortedMap } from '../sorted-map.ts';

/** Some databases, and one that stands for all of them. */
export interface Cohort {
  readonly records: SortedMap<GroupId, DatabaseRecord>;
  readonly sample: DatabaseRecord;
}

/** Returns the cohorts without the records `removed`, and with those `added`. */
export function cohortsAfter(
  before: Catalog['cohorts'],
  removed: readonly DatabaseRecord[],
  added: readonly DatabaseRecord[],
): Catalog['cohorts'] {
  const changes = [
    ...removed.filter(isPlaced).map((one) => [keyOf(one), one.id, undefined] as const),
    ...added.filter(isPlaced).map((one) => [keyOf(one), one.id, one] as const),
  ];
  if (changes.length === 0) return before;
  const cohorts = new Map(before);
  for (const [key, own] of Map.groupBy(changes, ([first]) => first)) {
    const earlier = cohorts.get(key) ?? new SortedMap<GroupId, DatabaseRecord>();
    const records = earlier.with(own.map(([, id, record]) => [id, record]));
    if (records.size === 0) cohorts.delete(key);
    else cohorts.set(key, records);
  }
  return cohorts;
}

/** Lists the cohorts, in the same order on every node. */
export function cohortsIn({ cohorts }: Pick<Catalog, 'cohorts'>): Cohort[] {
  const all = [...cohorts.values()].map((records) => ({
    records,
    sample: must(
      records.values().find(() => true),
      () => 'A cohort is empty',
    ),
  }));
  return all.sort((a, b) => a.sample.id - b.sample.id);
}

/** Lists the databases that are moving. */
export function movingIn(catalog: Pick<Catalog, 'cohorts'>): DatabaseRecord[] {
  return cohortsIn(catalog)
    .filter(({ sample }) => (sample.placement?.goal ?? null) !== null)
    .flatMap(({ records }) => [...records.values()]);
}

function isPlaced({ settings, placement }: DatabaseRecord): boolean {
  return settings.copies > 0 || placement !== null;
}

function keyOf({ settings, team, placement }: DatabaseRecord): string {
  const { nodes, goal, stuck, avoided } = placement ?? {};
  return JSON.stringify([settings.copies, team, nodes, goal, stuck, avoided]);
}
