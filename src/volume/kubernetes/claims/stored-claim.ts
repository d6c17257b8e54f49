/** What a volume stores about its claim. */

import { isDeepStrictEqual } from 'node:util';

import { must } from '../../../base/pure/assert.ts';
import type { StoredClaim } from '../../../sqlite/request/database-settings.ts';
import { VOLUME_NAME_LENGTH_MAX } from '../../core/volume-name.ts';
import type { SeenVolume } from '../../service/manage/listing.ts';
import { RESERVED_PREFIX, type VolumeSettings } from '../../service/manage/settings.ts';
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../api/objects.ts';
import { grownLimit, limitFor } from '../provisioning.ts';
import { annotatedSettingsOf, changedSettings } from './annotations.ts';
import { areBound, type ClaimFacts } from './facts.ts';
import { asksDeletion, capacityOf, claimKeyOf, isReleased } from './persistent-volume.ts';
import { requestedBytesOf } from './unsupported.ts';

const UID_LENGTH = 8;

/** Returns the name for a claim's new volume, such as `shop.data.71af09c2`. */
export function volumeNameOf({ metadata }: PersistentVolumeClaim): string {
  const room = VOLUME_NAME_LENGTH_MAX - UID_LENGTH - '..'.length;
  const { name, uid } = metadata;
  const isReserved = metadata.namespace.startsWith(RESERVED_PREFIX);
  const allowed = isReserved ? metadata.namespace.replace('-', '_') : metadata.namespace;
  const namespace = allowed.slice(0, Math.max(room / 2, room - name.length));
  // The claims of a StatefulSet differ only in their ends.
  return [namespace, name.slice(namespace.length - room), uid.slice(0, UID_LENGTH)].join('.');
}

/** Returns the stored claim of a new volume. */
export function firstStoredClaim(
  claim: PersistentVolumeClaim,
  storageClass: StorageClass,
  annotated: Partial<VolumeSettings>,
): StoredClaim {
  return {
    ...identityOf(claim),
    persistentVolume: `pvc-${claim.metadata.uid}`,
    storageClass: storageClass.metadata.name,
    accessModes: must(claim.spec.accessModes, () => 'A claim has no access modes'),
    reclaimPolicy: storageClass.reclaimPolicy ?? 'Delete',
    capacityBytes: limitFor(must(requestedBytesOf(claim), () => 'The size was not checked')),
    isReadOnly: false,
    mountOptions: [],
    annotated: Object.keys(annotated).sort(),
    state: 'unused',
  };
}

/** Returns the settings in which a volume differs from its PersistentVolume and its claim. */
export function outdatedSettingsOf(
  volume: SeenVolume,
  persistent: PersistentVolume,
  { claim, storageClass }: Pick<ClaimFacts, 'claim' | 'storageClass'>,
): Partial<VolumeSettings> {
  const isBound = claim !== null && areBound(persistent, claim);
  const wanted = isBound
    ? whileBound(volume, persistent, { claim, storageClass })
    : whileUnbound(volume, persistent);
  if (!wanted.claim) return {};
  const { claim: stored, ...settings } = wanted;
  const maxBytes = grownLimit(volume, stored.capacityBytes);
  return {
    ...settings,
    ...(maxBytes !== volume.maxBytes && { maxBytes }),
    ...(!isDeepStrictEqual(stored, volume.claim) && { claim: stored }),
  };
}

/** The volume of a static PersistentVolume gets its stored claim here. */
function whileBound(
  volume: SeenVolume,
  persistent: PersistentVolume,
  { claim, storageClass }: { claim: PersistentVolumeClaim; storageClass: StorageClass | null },
): Partial<VolumeSettings> {
  const stored: StoredClaim = {
    ...identityOf(claim),
    ...fieldsOf(persistent),
    capacityBytes: Math.max(capacityOf(persistent), requestedBytesOf(claim) ?? 0),
    annotated: volume.claim?.annotated ?? [],
    state: 'used',
  };
  const given = annotatedSettingsOf(claim);
  if (given.kind === 'invalid') return { claim: stored };
  const annotated = Object.keys(given.settings).sort();
  return {
    ...changedSettings(volume, given.settings, storageClass),
    claim: { ...stored, annotated },
  };
}

function whileUnbound(
  { claim }: SeenVolume,
  persistent: PersistentVolume,
): Partial<VolumeSettings> {
  if (!claim || persistent.status?.phase === 'Pending') return {};
  const stored = { ...claim, ...fieldsOf(persistent) };
  const key = claimKeyOf(persistent);
  if (key === null) return { claim: { ...stored, state: 'released' } };
  if (persistent.spec.claimRef?.uid && !isReleased(persistent)) return {};
  // An operator may have reserved the PersistentVolume for another claim.
  const { namespace, name } = key;
  const isRetained = isReleased(persistent) && !asksDeletion(persistent);
  return { claim: { ...stored, namespace, name, state: isRetained ? 'released' : 'used' } };
}

function identityOf({ metadata }: PersistentVolumeClaim) {
  const { namespace, name, uid, creationTimestamp, ownerReferences = [] } = metadata;
  const createdAt = must(creationTimestamp, () => `The claim ${name} has no time of creation`);
  const isEphemeral = ownerReferences.some(
    // A StatefulSet also lets a pod own its claim, but the pod's name is then at the end.
    (owner) => owner.kind === 'Pod' && name.startsWith(`${owner.name}-`),
  );
  return { namespace, name, uid, createdAt, isEphemeral };
}

function fieldsOf(persistent: PersistentVolume) {
  const { metadata, spec } = persistent;
  return {
    persistentVolume: metadata.name,
    storageClass: spec.storageClassName ?? '',
    accessModes: must(spec.accessModes, () => `${metadata.name} has no access modes`),
    reclaimPolicy: spec.persistentVolumeReclaimPolicy ?? 'Retain',
    capacityBytes: capacityOf(persistent),
    isReadOnly: spec.csi?.readOnly === true,
    mountOptions: spec.mountOptions ?? [],
  };
}
