/** The changes of the catalog that choose the holder of a volume. See `terms.ts`. */

import type { NodeId } from '../../base/pure/ids.ts';
import type { Change } from './ask.ts';
import { metadataDatabaseOf } from './names.ts';
import { beginTenure, isAttached, TENURE_TABLES, tenureOf } from './tenures.ts';

/** Whether nodes mount a volume on request, or for the application of `quorlite run`. */
export type VolumeMode = 'attach' | 'run';

/**
 * Gives `node` the tenure that follows `seen`, unless another has. A tenure never gets a second
 * holder, so this displaces no node but the one that the caller has seen. Returns a row with the
 * `term`.
 */
export function claimVolume(volume: string, node: NodeId, seen: number): Change[] {
  const condition = [`${isAttached('?1')} AND ${tenureOf('?1')} = ?3`, BigInt(seen)] as const;
  return beginTenure({ subject: volume, node, condition });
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
  const mark = `UPDATE databases SET settings = json_patch(settings, ?2)
    WHERE settings ->> 'volume' = ?1 AND changes() = 1 RETURNING id`;
  return [
    ...TENURE_TABLES,
    // A stopped application keeps its volumes open.
    [`UPDATE active_copy SET node = NULL WHERE ${isAllowed}`, volume],
    ...beginTenure({ subject: volume, node: null, condition: [isAllowed] }),
    [mark, volume, JSON.stringify({ attached: mode === 'run' ? null : {} })],
  ];
}

/** Returns the SQL condition that no node has attached a volume. It needs `TENURE_TABLES`. */
export function hasNoHolder(volume: string): string {
  return `NOT EXISTS (SELECT 1 FROM volume_terms WHERE volume = ${volume} AND node NOT NULL)`;
}
