/** The claim `shop/data` with its PersistentVolume and its volume. Tests patch them. */

import { mergePatch } from '../../../base/pure/merge-patch.ts';
import { NO_VOLUME_SETTINGS } from '../../../sqlite/request/volume-settings.ts';
import type { DroppedVolume, SeenVolume } from '../../service/manage/listing.ts';
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../api/objects.ts';
import { type ClaimFacts, claimFactsIn, type StorageState } from './facts.ts';
import { persistentVolumeOf } from './persistent-volume.ts';

const STORED = {
  namespace: 'shop',
  name: 'data',
  uid: 'one',
  createdAt: '2026-01-02T00:00:00Z',
  persistentVolume: 'pvc-one',
  storageClass: 'quorlite',
  accessModes: ['ReadWriteOnce'],
  reclaimPolicy: 'Delete',
  capacityBytes: 2 ** 30,
  isReadOnly: false,
  mountOptions: [],
  isEphemeral: false,
  annotated: [],
  state: 'used',
} as const;

/** Patches a PersistentVolume to wait for any claim with the name. */
export const RESERVED: object = {
  spec: { claimRef: { uid: null } },
  status: { phase: 'Available' },
};

/** Returns the volume. */
export function volume(...patches: object[]): SeenVolume {
  const entry = { volume: 'shop.data.one', kind: 'attached', state: 'free', holder: null };
  const settings = { ...NO_VOLUME_SETTINGS, maxBytes: 2 ** 30, claim: STORED };
  return patched(
    { ...entry, ...settings, id: 7, stored: '', keepsHistory: true },
    patches,
  ) as SeenVolume;
}

/** Returns the volume after its drop. */
export function dropped(...patches: object[]): DroppedVolume {
  const times = { droppedAt: '2026-01-03T00:00:00Z', keptUntil: '2026-01-04T00:00:00Z' };
  return patched(
    { volume: 'shop.data.one', id: 7, claim: STORED, ...times },
    patches,
  ) as DroppedVolume;
}

/** Returns the bound PersistentVolume. */
export function persistent(...patches: object[]): PersistentVolume {
  return patched(persistentVolumeOf(volume(), STORED), [
    { status: { phase: 'Bound' } },
    ...patches,
  ]) as PersistentVolume;
}

/** Returns the claim while it waits for the driver. */
export function pending(...patches: object[]): PersistentVolumeClaim {
  const { namespace, name, uid, createdAt, accessModes } = STORED;
  const annotations = { 'volume.kubernetes.io/storage-provisioner': 'csi.quorlite' };
  const metadata = { namespace, name, uid, creationTimestamp: createdAt, annotations };
  return patched({ metadata, spec: { accessModes, storageClassName: 'quorlite' } }, [
    sized('1Gi'),
    ...patches,
  ]) as PersistentVolumeClaim;
}

/** Returns the bound claim. */
export function bound(...patches: object[]): PersistentVolumeClaim {
  const status = { phase: 'Bound', capacity: { storage: '1Gi' } };
  return pending({ spec: { volumeName: 'pvc-one' }, status }, ...patches);
}

/** Returns the class. */
export function storageClass(...patches: object[]): StorageClass {
  return patched(
    { metadata: { name: 'quorlite' }, provisioner: 'csi.quorlite' },
    patches,
  ) as StorageClass;
}

/** Patches the size of a claim. */
export function sized(storage: string): object {
  return { spec: { resources: { requests: { storage } } } };
}

/** Patches an annotation of the driver. */
export function annotated(name: string, text: string): object {
  return { metadata: { annotations: { [`csi.quorlite/${name}`]: text } } };
}

/** Returns a claim for a clone of `shop/data`. */
export function clone(...patches: object[]): PersistentVolumeClaim {
  const dataSourceRef = { kind: 'PersistentVolumeClaim', name: 'data' };
  return pending({ metadata: { name: 'copy', uid: 'two' }, spec: { dataSourceRef } }, ...patches);
}

/** Sorts the objects by their shapes. Without a class among them, the usual one exists. */
export function factsOf(objects: readonly object[], isComplete = true): ClaimFacts[] {
  const having = (field: string): unknown[] =>
    objects.filter((one) => field in ('spec' in one ? (one.spec as object) : one));
  return claimFactsIn({
    claims: having('resources'),
    persistentVolumes: having('csi'),
    volumes: having('holder'),
    dropped: having('keptUntil'),
    classes: [...having('provisioner'), storageClass()],
    isComplete,
  } as StorageState);
}

function patched(object: object, patches: readonly object[]): unknown {
  return patches.reduce<unknown>((result, patch) => mergePatch(result, patch), object);
}
