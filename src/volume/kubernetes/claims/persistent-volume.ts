/** How the driver writes and reads PersistentVolumes. */

import { must } from '../../../base/pure/assert.ts';
import type { StoredClaim } from '../../../sqlite/request/database-settings.ts';
import type { SeenVolume } from '../../service/manage/listing.ts';
import type { ObjectKey, PersistentVolume } from '../api/objects.ts';
import type { NewObject } from '../api/port.ts';
import { bytesOfQuantity, quantityOfBytes } from '../api/quantity.ts';
import { DRIVER, READY_LABEL } from '../names.ts';

/** Keeps a deleted PersistentVolume until its volume is dropped, or has lost its stored claim. */
export const FINALIZER: string = `${DRIVER}/volume`;

/**
 * The annotation with the id of the volume that a release may drop. An undone drop gives the volume
 * another id, so an old release cannot drop it again.
 */
export const VOLUME_ID: string = `${DRIVER}/volume-id`;

/**
 * The annotation of a PersistentVolume whose volume may have stored the policy Retain. It tells a
 * change to Delete from an older PersistentVolume, which a restore of etcd has brought back.
 */
export const RETAINED: string = `${DRIVER}/retained`;

/** Tells Kubernetes who deletes a released volume. */
export const PROVISIONED_BY = 'pv.kubernetes.io/provisioned-by';

/** Keeps pods on the machines that can mount. */
export const NODE_AFFINITY: object = {
  required: {
    nodeSelectorTerms: [
      { matchExpressions: [{ key: READY_LABEL, operator: 'In', values: ['true'] }] },
    ],
  },
};

/** With a `uid`, only that claim can bind the result. Otherwise any claim with the name can. */
export function persistentVolumeOf(
  { volume, id }: SeenVolume,
  claim: Omit<StoredClaim, 'uid'> & { readonly uid: string | null },
): NewObject<'PersistentVolume'> {
  const { namespace, name, uid } = claim;
  return {
    metadata: {
      name: claim.persistentVolume,
      annotations: {
        [PROVISIONED_BY]: DRIVER,
        [VOLUME_ID]: String(id),
        ...(claim.reclaimPolicy === 'Retain' && { [RETAINED]: 'true' }),
      },
      finalizers: [FINALIZER],
    },
    spec: {
      accessModes: claim.accessModes,
      capacity: { storage: quantityOfBytes(claim.capacityBytes) },
      claimRef: {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        namespace,
        name,
        ...(uid !== null && { uid }),
      },
      csi: { driver: DRIVER, volumeHandle: volume, ...(claim.isReadOnly && { readOnly: true }) },
      mountOptions: claim.mountOptions,
      nodeAffinity: NODE_AFFINITY,
      persistentVolumeReclaimPolicy: claim.reclaimPolicy,
      storageClassName: claim.storageClass,
    },
  };
}

/** Whether a PersistentVolume is of this driver. */
export function isOfDriver({ spec }: PersistentVolume): boolean {
  return spec.csi?.driver === DRIVER;
}

/** Returns the name of the volume. */
export function handleOf({ metadata, spec }: PersistentVolume): string {
  return must(spec.csi, () => `${metadata.name} is of no CSI driver`).volumeHandle;
}

/** Returns the claim that it names. Kubernetes accepts half a name, but binds nothing to that. */
export function claimKeyOf({ spec }: PersistentVolume): Required<ObjectKey> | null {
  const { namespace, name } = spec.claimRef ?? {};
  return namespace && name ? { namespace, name } : null;
}

/** Returns the capacity in bytes, cut to what a volume can have. */
export function capacityOf({ spec }: PersistentVolume): number {
  return bytesOfQuantity(spec.capacity?.storage ?? '0') ?? Number.MAX_SAFE_INTEGER;
}

/** Whether its claim has ended. The phase lags when an operator removes the uid to bind it anew. */
export function isReleased({ spec, status }: PersistentVolume): boolean {
  return status?.phase === 'Released' && Boolean(spec.claimRef?.uid);
}

/** Whether Kubernetes asks for the deletion of the volume. */
export function asksDeletion(persistent: PersistentVolume): boolean {
  return isReleased(persistent) && persistent.spec.persistentVolumeReclaimPolicy === 'Delete';
}

/** Whether the PersistentVolume has the volume's present id. */
export function hasIdOf({ metadata }: PersistentVolume, { id }: SeenVolume): boolean {
  return metadata.annotations?.[VOLUME_ID] === String(id);
}
