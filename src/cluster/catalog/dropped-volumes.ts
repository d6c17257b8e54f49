/** Tells which retired groups belong to which dropped volume. Several may have had one name. */

import type { GroupId } from '../../base/pure/ids.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import type { Change } from './ask.ts';
import type { Catalog, DatabaseRecord } from './records.ts';
import { droppedMetadataIn, volumeOf } from './volume-rules.ts';

const OF_DROPPED_FORKS = new WeakMap<Catalog, ReadonlySet<GroupId>>();

/** Returns the retired groups of the dropped volume that had this metadata. */
export function groupsOfDropped(catalog: Catalog, metadata: DatabaseRecord): GroupId[] {
  const hasName = (record: DatabaseRecord): boolean => volumeOf(record) === volumeOf(metadata);
  const retired = catalog.retired.values().filter(hasName).toArray();
  const living = catalog.volumes.values().filter(hasName).toArray();
  // Ids ascend, so a database belongs to the volume that last got metadata before it was made.
  const starts = [...retired, ...living]
    .filter(({ settings }) => metadataVolumeOf(settings) !== null)
    .flatMap(({ id, lineage }) => [id, lineage].map((from) => ({ from, lineage })))
    .sort((a, b) => a.from - b.from);
  const ownerOf = ({ lineage }: DatabaseRecord): GroupId | undefined =>
    (starts.findLast(({ from }) => from <= lineage) ?? starts[0])?.lineage;
  return retired.filter((one) => ownerOf(one) === metadata.lineage).map(({ id }) => id);
}

/** Returns the metadata of the volume that another was forked from, or null if that is gone. */
export function originalOf(catalog: Catalog, metadata: DatabaseRecord): DatabaseRecord | null {
  const fork = metadata.settings.attached?.fork;
  if (fork === undefined) return null;
  const isOriginal = ({ name, lineage, settings }: DatabaseRecord): boolean =>
    name !== null && lineage === fork.lineage && settings.volume === fork.volume;
  return catalog.volumes.values().find(isOriginal) ?? null;
}

/** Whether a group belongs to a dropped fork of a volume that still exists. */
export function isOfDroppedFork(catalog: Catalog, group: GroupId): boolean {
  const groups =
    OF_DROPPED_FORKS.get(catalog) ??
    new Set(
      droppedMetadataIn(catalog)
        .filter((metadata) => originalOf(catalog, metadata) !== null)
        .flatMap((metadata) => groupsOfDropped(catalog, metadata)),
    );
  OF_DROPPED_FORKS.set(catalog, groups);
  return groups.has(group);
}

/**
 * Makes all nodes delete what they have of dropped volumes. It changes nothing if one of their
 * databases is back, or on its way back.
 */
export function eraseVolumes(catalog: Catalog, dropped: readonly DatabaseRecord[]): Change[] {
  const groups = dropped.flatMap((metadata) => groupsOfDropped(catalog, metadata));
  const sql = `DELETE FROM retired WHERE id IN (SELECT value FROM json_each(?1))
    AND NOT EXISTS (SELECT 1 FROM databases WHERE generation IN (
      SELECT ifnull(generation, id) FROM retired WHERE id IN (SELECT value FROM json_each(?1))))`;
  return [[sql, JSON.stringify(groups)]];
}
