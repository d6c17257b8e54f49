/**
 * Keeps a retained volume from being dropped after Kubernetes' objects have gone back in time.
 *
 * A PersistentVolume gets the annotation `RETAINED` before its volume stores the policy Retain, and
 * loses it after the volume has stored Delete. So one with Delete and no annotation is older than
 * a volume with Retain.
 */

import type { StoredClaim } from '../../../sqlite/request/database-settings.ts';
import type { SeenVolume } from '../../service/manage/listing.ts';
import { keyText, type PersistentVolume, type PersistentVolumeClaim } from '../api/objects.ts';
import { areBound } from './facts.ts';
import { claimKeyOf, isReleased, RETAINED } from './persistent-volume.ts';

/** Whether a PersistentVolume has the policy Delete, and is older than what its volume stores. */
export function isOutdated(
  { claim: stored }: SeenVolume,
  persistent: PersistentVolume,
  claim: PersistentVolumeClaim | null,
): boolean {
  if (!stored || !deletes(persistent) || isMarked(persistent)) return false;
  return stored.reclaimPolicy === 'Retain' || hasPassedOn(stored, persistent, claim);
}

/** Returns the value that `RETAINED` must get, where null removes it. Undefined if it is right. */
export function dueMarkOf(
  { claim: stored }: SeenVolume,
  persistent: PersistentVolume,
): 'true' | null | undefined {
  if (!isMarked(persistent)) return deletes(persistent) ? undefined : 'true';
  return deletes(persistent) && stored?.reclaimPolicy === 'Delete' ? null : undefined;
}

/** Whether the volume has had a claim with another name since the PersistentVolume's. */
function hasPassedOn(
  stored: StoredClaim,
  persistent: PersistentVolume,
  claim: PersistentVolumeClaim | null,
): boolean {
  const key = claimKeyOf(persistent);
  if (key === null || keyText(key) === keyText(stored)) return false;
  if (claim === null || !areBound(persistent, claim)) return isReleased(persistent);
  return String(claim.metadata.creationTimestamp) < stored.createdAt;
}

function deletes({ spec }: PersistentVolume): boolean {
  return spec.persistentVolumeReclaimPolicy === 'Delete';
}

function isMarked({ metadata }: PersistentVolume): boolean {
  return metadata.annotations?.[RETAINED] !== undefined;
}
