import type { GroupId } from '../../base/pure/ids.ts';
import type { Keeping } from '../../database/history/keeping.ts';
import { isOfDroppedFork } from '../catalog/dropped-volumes.ts';
import type { Catalog } from '../catalog/records.ts';
import { volumeOf } from '../catalog/volume-rules.ts';
import type { DatabaseNode } from '../local/database-node.ts';

/** With an archive, every node keeps this much history, for an upload that has fallen behind. */
export const SPOOL_MS = 3_600_000;

/** Makes a node keep the history that `catalog` asks for. */
export function followHistory(
  { history, machines, isArchived }: DatabaseNode,
  catalog: Catalog,
): void {
  const idle = [...machines].filter(([group]) => !history.records(group));
  const creating = catalog.attached.values().filter((one) => one.settings.attached?.unfinished);
  const unfinished = new Set(creating.map(volumeOf));
  history.keepingOf = (group) => keepingIn(catalog, group, { isArchived, unfinished });
  history.isOfDroppedFork = (group) => isOfDroppedFork(catalog, group);
  // History begins with a checkpoint.
  for (const [group, machine] of idle)
    if (machine.recorder !== null && history.records(group)) machine.persist(() => {});
}

/** Returns how long nodes keep the history of a group; null if the catalog is too old to tell. */
function keepingIn(
  catalog: Catalog,
  group: GroupId,
  { isArchived, unfinished }: { isArchived: boolean; unfinished: ReadonlySet<string | null> },
): Keeping | null {
  const record = catalog.databases.get(group) ?? catalog.retired.get(group);
  const gone = { windowMs: 0, endedMs: 0, isEnding: false, lineage: group };
  if (record === undefined) return group > catalog.newestId ? null : gone;
  const isEnding = catalog.operations.some(({ old }) => old === group);
  const windowMs = Math.max(record.settings.historyMs, isArchived ? SPOOL_MS : 0);
  const { endedMs, lineage } = record;
  const volume = volumeOf(record);
  // A dropped volume may have had the name of the new one.
  const isUnfinished = endedMs === null && unfinished.has(volume);
  return { windowMs, endedMs, isEnding, lineage, volume: volume ?? undefined, isUnfinished };
}
