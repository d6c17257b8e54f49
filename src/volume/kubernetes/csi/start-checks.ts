/** Checks that the driver's mounts reach kubelet, and that the node can end pods. */

import fs from 'node:fs';
import path from 'node:path';

import { mountOf } from '../../../process/file-places.ts';
import { type MountEntry, readMountTable } from '../../../process/mount-table.ts';
import type { KubeletFolder } from './kubelet-folder.ts';

/** What the node finds around itself. */
export interface DriverSurroundings {
  readonly kubelet: Pick<KubeletFolder, 'root' | 'pods'>;
  readonly hasKubeletFolders: boolean;
  readonly isRoot: boolean;
  readonly hasFuse: boolean;
  readonly isInPod: boolean;
  readonly ownMounts: readonly MountEntry[];
  /** The mounts of process 1. */
  readonly initMounts: readonly MountEntry[];
}

/** Looks at this process and its machine. */
export function surroundingsOf(kubelet: KubeletFolder): DriverSurroundings {
  const folders = [kubelet.pods, path.dirname(kubelet.registrationSocket)];
  return {
    kubelet,
    hasKubeletFolders: folders.every((folder) => fs.existsSync(folder)),
    isRoot: process.geteuid?.() === 0,
    hasFuse: fs.existsSync('/dev/fuse'),
    isInPod: process.env['KUBERNETES_SERVICE_HOST'] !== undefined,
    ownMounts: readMountTable('self'),
    initMounts: readMountTable(1),
  };
}

/** Returns why the driver must not start, with the remedy, or null. Pure. */
export function obstacleIn(surroundings: DriverSurroundings): string | null {
  const { kubelet, ownMounts, initMounts } = surroundings;
  if (!surroundings.isRoot) return 'the node does not run as root. Set runAsUser: 0';
  if (!surroundings.hasFuse)
    return 'there is no /dev/fuse. Set privileged: true, and run "modprobe fuse" on the machine';
  if (!surroundings.hasKubeletFolders)
    return (
      `${kubelet.root} is not kubelet's folder, which has pods and plugins_registry. Set ` +
      "--kubelet-dir to kubelet's --root-dir, and mount that at the same path. k0s has " +
      '/var/lib/k0s/kubelet, and MicroK8s has /var/snap/microk8s/common/var/lib/kubelet'
    );
  const hasMountsOfInit = initMounts.some(({ id }) => id === ownMounts[0]?.id);
  if (hasMountsOfInit)
    return surroundings.isInPod
      ? "the node cannot see the machine's processes, so it could not end the pods of a lost " +
          'volume. Set hostPID: true'
      : null;
  const peerGroup = mountOf(ownMounts, kubelet.pods)?.peerGroup ?? null;
  if (peerGroup !== null && initMounts.some((one) => one.peerGroup === peerGroup)) return null;
  return (
    `mounts in ${kubelet.root} would not reach the machine, so pods would get empty folders. ` +
    'Set mountPropagation: Bidirectional for that folder, and hostPID: true'
  );
}
