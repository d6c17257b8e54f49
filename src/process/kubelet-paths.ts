/**
 * Recognizes the paths in the folder of kubelet, Kubernetes' agent on each machine. That folder can
 * be anywhere, and a container can bind any part of it, so only the ends of paths count. Pure.
 */

/** The name of the folder in which the CSI driver mounts volumes, before it binds them for pods. */
export const CSI_MOUNTS_FOLDER = 'quorlite-csi-mounts';

const DRIVER_MOUNT = new RegExp(`/${CSI_MOUNTS_FOLDER}/[^/]+$`);
const TARGET = /\/([^/]+)\/volumes\/kubernetes\.io~csi\/[^/]+\/mount$/;
const SUB_PATH = /\/volume-subpaths\/[^/]+\/[^/]+\/\d+$/;

/** kubelet binds a hosts file and a termination log into a pod's containers. */
const POD_FILE = /\/pods\/([^/]+)\/(?:etc-hosts$|containers\/)/;

/** Whether a mount point is one from which kubelet gives a volume to containers. */
export function isKubeletMountPoint(point: string): boolean {
  return DRIVER_MOUNT.test(point) || TARGET.test(point) || isSubPathBind(point);
}

/** Whether kubelet has made the mount at `point`, for a container's `subPath`. */
export function isSubPathBind(point: string): boolean {
  return SUB_PATH.test(point);
}

/** Whether a path is in a pod's `emptyDir`. */
export function isInEmptyDir(path: string): boolean {
  return path.includes('/volumes/kubernetes.io~empty-dir/');
}

/** Whether a path is among the volumes and files that kubelet keeps for a pod. */
export function isInPodFolder(path: string): boolean {
  return path.includes('/volumes/kubernetes.io~') || isSubPathBind(path) || POD_FILE.test(path);
}

/** Returns the uid of the pod whose volume belongs at `target`, or null for any other path. */
export function podOfTarget(target: string): string | null {
  return TARGET.exec(target)?.[1] ?? null;
}

/** Returns the uid of the pod whose container has these mounts, or null. */
export function podOfMounts(mounts: readonly { readonly root: string }[]): string | null {
  return mounts.flatMap(({ root }) => POD_FILE.exec(root)?.[1] ?? [])[0] ?? null;
}
