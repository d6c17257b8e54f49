/** A model of kube-controller-manager's binder, for PersistentVolumes that name their claim. */

import {
  keyText,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from '../../src/volume/kubernetes/api/objects.ts';
import { bytesOfQuantity } from '../../src/volume/kubernetes/api/quantity.ts';
import { DRIVER } from '../../src/volume/kubernetes/names.ts';
import type { Draw } from '../common/random.ts';
import type { FakeApiServer } from './api-server.ts';

/** Takes one step for some of the objects, so that others see each state in between. */
export function bindSome(server: FakeApiServer, draw: Draw): void {
  for (const claim of server.list('PersistentVolumeClaim'))
    if (draw.percent(60)) syncClaim(server, claim, draw);
  for (const volume of server.list('PersistentVolume'))
    if (draw.percent(60)) syncVolume(server, volume);
}

function syncClaim(server: FakeApiServer, claim: PersistentVolumeClaim, draw: Draw): void {
  const { metadata, spec, status } = claim;
  if (status?.phase === 'Bound') return;
  const fitting = server.list('PersistentVolume').filter((volume) => fits(volume, claim));
  if (fitting.length === 0) {
    const annotations = { 'volume.kubernetes.io/storage-provisioner': DRIVER };
    server.patch('PersistentVolumeClaim', metadata, { metadata: { annotations } });
    return;
  }
  const volume = draw.pick(fitting);
  if (volume.status?.phase !== 'Bound')
    server.patch('PersistentVolume', volume.metadata, {
      spec: { claimRef: { uid: metadata.uid } },
      status: { phase: 'Bound' },
    });
  else if (spec.volumeName === undefined)
    server.patch('PersistentVolumeClaim', metadata, { spec: { volumeName: volume.metadata.name } });
  else
    server.patch('PersistentVolumeClaim', metadata, {
      status: { phase: 'Bound', capacity: { ...volume.spec.capacity } },
    });
}

function syncVolume(server: FakeApiServer, { metadata, spec }: PersistentVolume): void {
  if (spec.claimRef?.uid === undefined) {
    server.patch('PersistentVolume', metadata, { status: { phase: 'Available' } });
    return;
  }
  const claim = server.get('PersistentVolumeClaim', spec.claimRef);
  const { volumeName = metadata.name } = claim?.spec ?? {};
  if (claim?.metadata.uid !== spec.claimRef.uid || volumeName !== metadata.name)
    server.patch('PersistentVolume', metadata, { status: { phase: 'Released' } });
}

function fits({ metadata, spec }: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  const { claimRef, capacity } = spec;
  const { volumeName = metadata.name, resources } = claim.spec;
  if (claimRef === undefined || keyText(claimRef) !== keyText(claim.metadata)) return false;
  if (claimRef.uid !== undefined && claimRef.uid !== claim.metadata.uid) return false;
  if (metadata.deletionTimestamp !== undefined || volumeName !== metadata.name) return false;
  return bytesOf(capacity?.storage) >= bytesOf(resources?.requests?.storage);
}

function bytesOf(quantity = '0'): number {
  return Number(bytesOfQuantity(quantity));
}
