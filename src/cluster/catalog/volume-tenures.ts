/** The changes of the catalog that choose the holder of a volume. See `tenures.ts`. */

import { must } from '../../base/pure/assert.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { StoredFork } from '../../sqlite/request/database-settings.ts';
import type { Change } from './ask.ts';
import { metadataDatabaseOf } from './names.ts';
import { beginTenure, isAttached, TENURE_TABLES, tenureOf } from './tenures.ts';

/** Whether nodes mount a volume on request, or for the application of `quorlite run`. */
export type VolumeMode = 'attach' | 'run';

/** The latest tenure of each volume in a node's catalog. */
export type SeenTenures = ReadonlyMap<string, number>;

/**
 * Gives `node` one new tenure of all the volumes, or of none if any has had a later one. A tenure
 * never gets a second holder, so this displaces only nodes that the caller has seen. Returns rows
 * with the `term`.
 */
export function claimVolumes(seen: SeenTenures, node: NodeId): Change[] {
  const [first, ...others] = seen.keys();
  const subject = must(first, () => 'A claim has no volume');
  const isUnchanged = `${isAttached('seen.key')} AND ${tenureOf('seen.key')} = seen.value`;
  const holds = `SELECT min(${isUnchanged}) FROM json_each(?3) AS seen`;
  const condition = [holds, JSON.stringify(Object.fromEntries(seen))] as const;
  return beginTenure({ subject, others, node, condition });
}

/** Lets a new volume be mounted. Returns a row, unless its metadata is being dropped. */
export function finishCreation(metadata: GroupId, fork: StoredFork | null): Change[] {
  const patch = { attached: { fork } };
  const sql = `UPDATE databases
    SET settings = json_patch(json_remove(settings, '$.attached.unfinished'), ?)
    WHERE id = ? AND NOT sealed RETURNING id`;
  return [[sql, JSON.stringify(patch), BigInt(metadata)]];
}

/** Records that the volume of a PersistentVolumeClaim may have data, so a drop needs an undo. */
export function markClaimUsed(volume: string): Change[] {
  const state = "'$.attached.claim.state'";
  const sql = `UPDATE databases SET settings = json_set(settings, ${state}, 'used')
    WHERE settings ->> 'volume' = ? AND settings ->> ${state} = 'unused'`;
  return [[sql, volume]];
}

/** Ends the tenure of an attached volume, and forgets a lost holder. */
export function freeVolume(volume: string): Change[] {
  return beginTenure({ subject: volume, node: null, condition: [isAttached('?1')] });
}

/**
 * Changes the mode of a volume that nothing uses, and shuts out all earlier tenures. Returns a row
 * if it has succeeded.
 */
export function passVolume(volume: string, mode: VolumeMode): Change[] {
  const isAllowed = `${isAttached('?1')} = ${mode === 'run'} AND ${hasNoHolder('?1')}
    AND EXISTS (SELECT 1 FROM databases WHERE name = '${metadataDatabaseOf('')}' || ?1)
    AND (SELECT stopped OR node IS NULL FROM active_copy, application_orders)`;
  const patch = { attached: mode === 'run' ? null : {}, volumeDurability: null };
  const mark = `UPDATE databases SET settings = json_patch(settings, ?2)
    WHERE settings ->> 'volume' = ?1 AND changes() = 1 RETURNING id`;
  return [
    ...TENURE_TABLES,
    // A stopped application keeps its volumes open.
    [`UPDATE active_copy SET node = NULL WHERE ${isAllowed}`, volume],
    ...beginTenure({ subject: volume, node: null, condition: [isAllowed] }),
    [mark, volume, JSON.stringify(patch)],
  ];
}

/** Returns the SQL condition that no node has attached a volume. It needs `TENURE_TABLES`. */
export function hasNoHolder(volume: string): string {
  return `NOT EXISTS (SELECT 1 FROM volume_terms WHERE volume = ${volume} AND node NOT NULL)`;
}
