/** Says what a pod can do to a volume that quorlite does not provide, and so cannot fence. */

import type { PersistentVolume, Pod, PodVolume } from '../api/objects.ts';

/**
 * - `harmless`: the pod cannot write it, or no other machine can.
 * - `shared`: it is meant for many machines, or the pod's replacement gets one of its own.
 * - `exclusive`: the pod and its replacement might both write it. So is any unknown source.
 */
export type OtherVolumeUse = 'harmless' | 'shared' | 'exclusive';

/** The keys of a pod's volume that two machines cannot both write. */
const LOCAL_SOURCES = [
  'configMap',
  'downwardAPI',
  'emptyDir',
  'gitRepo',
  'hostPath',
  'image',
  'projected',
  'secret',
];

/** Network file systems, and the two kinds of volume that begin and end with their pod. */
const SHARED_SOURCES = ['azureFile', 'cephfs', 'glusterfs', 'nfs', 'csi', 'ephemeral'];

/** `persistent` is bound to the volume's claim. It is undefined if none is known. */
export function useOf(
  pod: Pod,
  volume: PodVolume,
  persistent: PersistentVolume | undefined,
): OtherVolumeUse {
  const hasSource = (source: string): boolean => source in volume;
  if (LOCAL_SOURCES.some(hasSource) || isReadOnlyIn(pod, volume)) return 'harmless';
  if (SHARED_SOURCES.some(hasSource)) return 'shared';
  return persistent === undefined ? 'exclusive' : useOfPersistent(persistent);
}

/** Returns the most that any pod can do to a PersistentVolume. */
export function useOfPersistent({ spec }: PersistentVolume): OtherVolumeUse {
  const { accessModes = [], csi, volumeMode } = spec;
  if (csi?.readOnly === true) return 'harmless';
  // A device for many machines usually has one writer, which moves.
  if (accessModes.includes('ReadWriteMany')) return volumeMode === 'Block' ? 'exclusive' : 'shared';
  // Kubernetes does not enforce this mode, but lets many machines mount the volume.
  const isForReaders = accessModes.length === 1 && accessModes[0] === 'ReadOnlyMany';
  return isForReaders ? 'shared' : 'exclusive';
}

function isReadOnlyIn({ spec }: Pod, { name, ...sources }: PodVolume): boolean {
  const isReadOnly = (one: unknown): boolean => (one as { readOnly?: boolean }).readOnly === true;
  if (Object.values(sources).some(isReadOnly)) return true;
  const { containers = [], initContainers = [], ephemeralContainers = [] } = spec;
  const uses = [...containers, ...initContainers, ...ephemeralContainers]
    .flatMap(({ volumeMounts = [], volumeDevices = [] }) => [...volumeMounts, ...volumeDevices])
    .filter((use) => use.name === name);
  return uses.length > 0 && uses.every(isReadOnly);
}
