/** What the catalog says of each volume. */

import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import { holdingOf, volumesHeldWith } from '../../../cluster/catalog/holdings.ts';
import { metadataDatabaseOf } from '../../../cluster/catalog/names.ts';
import type { Catalog } from '../../../cluster/catalog/records.ts';
import { droppedMetadataIn } from '../../../cluster/catalog/volume-rules.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import { timeText } from '../../../database/history/moment.ts';
import { metadataVolumeOf } from '../../../sqlite/request/database-settings.ts';
import type { VolumeUndos } from '../../past/volume-undos.ts';
import { mayHaveData, type VolumeSettings, volumeSettingsOf } from './settings.ts';

/** A volume of the cluster. */
export interface VolumeEntry extends VolumeSettings {
  readonly volume: string;
  readonly kind: 'application' | 'attached';
  /** `lost`: its holder stopped answering, and no node has taken the volume since. */
  readonly state: 'unfinished' | 'free' | 'held' | 'lost';
  readonly holder: NodeId | null;
  /** Set if a recovery has found no consistent state of it, so that it cannot be mounted. */
  readonly isLeftOut?: true;
  /** The other attached volumes of its latest tenure, if there are any. */
  readonly heldWith?: readonly string[];
}

/** A volume as it was read. A request can demand that it has not changed since. */
export interface SeenVolume extends VolumeEntry {
  /** The group of its metadata. A restore or an undone drop gives the volume another. */
  readonly id: GroupId;
  /** The text of its settings in the catalog. */
  readonly stored: string;
  readonly keepsHistory: boolean;
}

/** The volumes in one state of the catalog. */
export interface VolumeInventory {
  readonly volumes: readonly SeenVolume[];
  /** False while the archive has yet to bring databases back. */
  readonly isComplete: boolean;
}

/** A volume whose drop may still be undone. Times are in RFC 3339. */
export interface DroppedVolume extends Pick<VolumeSettings, 'claim'> {
  readonly volume: string;
  /** Tells it from other volumes that had the name. */
  readonly id: GroupId;
  readonly droppedAt: string;
  readonly keptUntil: string;
  /** Set unless a node is known to have reserved the undo. */
  readonly mayEndEarly?: true;
}

/** Returns all volumes, in the order of their names. */
export function listVolumes(catalog: Catalog): VolumeEntry[] {
  const entries = [...catalog.volumes.values()].flatMap((record): VolumeEntry[] => {
    const { id, name, settings } = record;
    const volume = metadataVolumeOf(settings);
    if (volume === null || name === null) return [];
    const { isAttached, isLost, node: holder } = holdingOf(catalog, volume);
    let state: VolumeEntry['state'] = holder === null ? 'free' : 'held';
    if (isLost) state = 'lost';
    if (settings.attached?.unfinished === true) state = 'unfinished';
    const kind = isAttached ? 'attached' : 'application';
    const heldWith = isAttached ? volumesHeldWith(catalog, volume) : [];
    return [
      {
        volume,
        kind,
        state,
        holder,
        ...(catalog.leftOut.has(id) && { isLeftOut: true }),
        ...(heldWith.length > 0 && { heldWith }),
        ...volumeSettingsOf(settings),
      },
    ];
  });
  return entries.sort((a, b) => (a.volume < b.volume ? -1 : 1));
}

/** Like `listVolumes`, for a caller that decides what to change. */
export function inventoryOf(catalog: Catalog): VolumeInventory {
  const records = new Map([...catalog.volumes.values()].map((record) => [record.name, record]));
  const volumes = listVolumes(catalog).flatMap((entry) => {
    const record = records.get(metadataDatabaseOf(entry.volume));
    if (record === undefined) return [];
    const { id, stored, settings } = record;
    return { ...entry, id, stored, keepsHistory: settings.historyMs > 0 };
  });
  return { volumes, isComplete: catalog.planned.size === 0 };
}

/** Returns the dropped volumes that are within their windows, the latest drop first. */
export function listDropped({ agent, node }: Parts): DroppedVolume[] {
  const dropped = droppedMetadataIn(agent.catalog).flatMap(({ id, endedMs, settings }) => {
    const { volume, historyMs, attached } = settings;
    if (volume === undefined || endedMs === null || !mayHaveData(attached)) return [];
    if (historyMs === 0 || node.clock.isOlder(endedMs, historyMs)) return [];
    return {
      volume,
      id,
      droppedAt: timeText(endedMs),
      keptUntil: timeText(endedMs + historyMs),
      ...(attached?.claim !== undefined && { claim: attached.claim }),
    };
  });
  return dropped.sort((a, b) => b.id - a.id);
}

/** Returns those of them that some node may still be able to bring back. */
export async function listUndroppable(parts: Parts, undos: VolumeUndos): Promise<DroppedVolume[]> {
  const dropped = listDropped(parts);
  const standings = await undos.standingsOf(dropped.map(({ id }) => id));
  return dropped
    .filter(({ id }) => standings.get(id) !== 'none')
    .map((one) => (standings.get(one.id) === 'reserved' ? one : { ...one, mayEndEarly: true }));
}
