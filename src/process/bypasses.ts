/** Finds, in tables of mounts, where the users of a volume write to other file systems. Pure. */

import { posix } from 'node:path';

import { isInEmptyDir, isInPodFolder, isKubeletMountPoint, podOfMounts } from './kubelet-paths.ts';
import { isVolumeMount, markOf, volumeNameOf } from './mount-sources.ts';
import type { MountEntry } from './mount-table.ts';

/** The mounts that a process sees. */
export interface MountView {
  readonly pid: number;
  readonly mounts: readonly MountEntry[];
}

/** A writable mount that hides a part of a volume, or a container's local data beside one. */
export interface Bypass {
  readonly volume: string;
  /** Where the writes go astray, as the process sees it. */
  readonly path: string;
  /** The hidden path within the volume, which is empty for all of it. Null beside the volume. */
  readonly hidden: string | null;
  /** Describes the other file system. */
  readonly what: string;
  /** Describes who has the mount, such as "in the container 0123456789ab". */
  readonly where: string;
}

/** The volumes to look for. */
export interface BypassSearch {
  readonly marks: readonly string[];
  /** The mounts of the node, and those of the machine's first process. */
  readonly machine: readonly MountEntry[];
  /** Whether a mount of a view is a folder with data. */
  readonly holdsData: (view: MountView, point: string) => boolean;
}

type Sighting = Omit<Bypass, 'what' | 'where'> & { readonly mount: MountEntry };

/** File systems in which no application stores files. */
const KERNEL_TYPE = /^(?:proc|sysfs|devtmpfs|devpts|mqueue|cgroup2?|nsfs|autofs)$/;

/** File systems that other machines can have too. A look into one could also hang. */
const SHARED_TYPE = /^(?:nfs4?|cifs|smb3|ceph|lustre|gfs2|ocfs2|9p|virtiofs|fuse(?:\..+)?)$/;

/** A container's image, and its folders for devices, sockets and secrets. */
const SYSTEM_POINT = /^\/(?:$|(?:dev|proc|sys|run|var\/run)(?:\/|$))/;

/** The files that an engine binds into each container. */
const ENGINE_FILE = /^\/(?:etc\/(?:hosts|hostname|resolv\.conf)|run\/\.containerenv)$/;

/** Where Docker and Podman keep a local volume, and the files of a container. */
const ENGINE_VOLUME = /(?:^|\/volumes)\/([^/]+)\/_data(?:\/|$)/;
const CONTAINER_ID = /containers\/([\da-f]{12})[\da-f]{52}\//;

/** A mount of the machine appears in many views. Only the first of them is reported. */
export function bypassesIn(views: Iterable<MountView>, search: BypassSearch): Bypass[] {
  const found = new Map<string, Bypass>();
  for (const view of views)
    for (const { mount, ...sighting } of sightingsIn(view, search)) {
      const key = JSON.stringify([sighting.volume, sighting.hidden, mount.device, mount.root]);
      if (found.has(key)) continue;
      found.set(key, { ...sighting, what: describe(mount), where: placeOf(view, search) });
    }
  return [...found.values()];
}

function* sightingsIn(view: MountView, search: BypassSearch): Generator<Sighting> {
  const { mounts } = view;
  const unentered = unenteredRootsIn(mounts, search);
  const ours = mounts
    .filter((one) => isVolumeMount(one) && search.marks.includes(markOf(one)))
    .filter(({ point }) => !isKubeletMountPoint(point))
    .filter(({ point }) => !unentered.some((root) => point.startsWith(`${root}/`)));
  if (ours.length === 0) return;
  const resolve = resolverOf(mounts);
  const isMachine = isMachines(mounts, search);
  const given = ours.filter((one) => !isMachine && isGiven(one, resolve(one.point), search));
  // The sandbox of an unrelated service may hide a parent of the folder, as `ProtectHome` does.
  for (const volume of isMachine ? ours : given) {
    const mount = resolve(volume.point).at(-1);
    if (mount !== undefined && takesFiles(mount)) yield hiding(volume, volume.point, mount);
  }
  const isPod = podOfMounts(mounts) !== null;
  for (const mount of mounts.filter(takesFiles)) {
    if (isPod && isEmptyDir(mount, search)) continue;
    const crossed = resolve(mount.point);
    if (crossed.at(-1) !== mount) continue;
    const beneath = crossed.findLast(isVolumeMount);
    if (beneath !== undefined && ours.includes(beneath)) yield hiding(beneath, mount.point, mount);
    if (beneath !== undefined || given.length === 0) continue;
    if (!isLocalData(mount, view, search)) continue;
    for (const volume of given)
      yield { volume: volumeNameOf(volume), path: mount.point, hidden: null, mount };
  }
}

/** Whether a writable mount beside the volumes has files that a failover would leave behind. */
function isLocalData(mount: MountEntry, view: MountView, search: BypassSearch): boolean {
  const { root, point, type } = mount;
  // A pod has an engine's volume only where its whole machine is a container.
  const isEngineVolume = ENGINE_VOLUME.test(root) && podOfMounts(view.mounts) === null;
  // A node in a container has a local volume for itself, which a private mount's users inherit.
  if (isEngineVolume) return !machineHasAt(point, mount, search);
  if (hasMachineRoot(view.mounts, search) || isOfKubelet(mount, search)) return false;
  if (SYSTEM_POINT.test(point) || SHARED_TYPE.test(type)) return false;
  if (type === 'tmpfs' && root === '/') return false;
  return search.holdsData(view, point);
}

/** Whether kubelet supplies a mount, as it does the claims of other drivers. */
function isOfKubelet({ root, device }: MountEntry, { machine }: BypassSearch): boolean {
  const isSource = (one: MountEntry): boolean => one.device === device && one.root === root;
  return isInPodFolder(root) || machine.some((one) => isSource(one) && isInPodFolder(one.point));
}

function hasMachineRoot(mounts: readonly MountEntry[], search: BypassSearch): boolean {
  return mounts.some((one) => one.point === '/' && machineHasAt('/', one, search));
}

/**
 * Returns the root directories of containers that a runtime is still assembling. Their mounts count
 * once a process has entered, and sees them at the paths that the user knows.
 */
function unenteredRootsIn(mounts: readonly MountEntry[], search: BypassSearch): string[] {
  if (!hasMachineRoot(mounts, search) || isMachines(mounts, search)) return [];
  const nested = mounts.filter(({ type, point }) => type === 'proc' && /.\/proc$/.test(point));
  return nested.map(({ point }) => posix.dirname(point));
}

function machineHasAt(
  point: string,
  { device, root }: MountEntry,
  { machine }: BypassSearch,
): boolean {
  return machine.some((one) => one.point === point && one.device === device && one.root === root);
}

/** Returns a function that lists the mounts on the way to a path. The last one has the path. */
function resolverOf(mounts: readonly MountEntry[]): (path: string) => MountEntry[] {
  const ids = new Set(mounts.map(({ id }) => id));
  // After chroot, a table lacks the mounts above the root directory.
  const parentOf = ({ id, parent }: MountEntry): number | 'top' =>
    ids.has(parent) && parent !== id ? parent : 'top';
  const byPlace = new Map(mounts.map((one) => [`${parentOf(one)} ${one.point}`, one]));
  return (path) => {
    const crossed: MountEntry[] = [];
    let point = '/';
    const next = (): MountEntry | undefined =>
      byPlace.get(`${crossed.at(-1)?.id ?? 'top'} ${point}`);
    for (const name of path.split('/')) {
      point = posix.join(point, name);
      // A table that changed while it was read can have a cycle.
      for (let one = next(); one !== undefined && !crossed.includes(one); one = next())
        crossed.push(one);
    }
    return crossed;
  };
}

function isMachines([first]: readonly MountEntry[], { machine }: BypassSearch): boolean {
  return machine.some(({ id }) => id === first?.id);
}

/** False for a copy of the machine's mount: in a sandbox, or in a monitor that binds the root. */
function isGiven(
  volume: MountEntry,
  crossed: readonly MountEntry[],
  search: BypassSearch,
): boolean {
  const roots = crossed.filter((one) => machineHasAt('/', one, search));
  const folders = search.machine.filter(({ source }) => source === volume.source);
  return !roots.some((root) =>
    folders.some(({ point }) => posix.join(root.point, point) === volume.point),
  );
}

function takesFiles(mount: MountEntry): boolean {
  const { isWritable, options, type, root, point } = mount;
  if (!isWritable || /^ro\b/.test(options) || isVolumeMount(mount)) return false;
  const isSpecialFile = root.endsWith('.sock') || (type === 'tmpfs' && root === '/null');
  return !isSpecialFile && !KERNEL_TYPE.test(type) && !ENGINE_FILE.test(point);
}

/** An `emptyDir` says that its files may be lost. One in memory is a file system of its own. */
function isEmptyDir({ root, device }: MountEntry, { machine }: BypassSearch): boolean {
  const isItsMount = (one: MountEntry): boolean => one.device === device && one.root === '/';
  return isInEmptyDir(root) || machine.some((one) => isItsMount(one) && isInEmptyDir(one.point));
}

function hiding(volume: MountEntry, path: string, mount: MountEntry): Sighting {
  const hidden = posix.join(volume.root, posix.relative(volume.point, path)).slice(1);
  return { volume: volumeNameOf(volume), path, hidden, mount };
}

function describe({ root, type, source }: MountEntry): string {
  const name = ENGINE_VOLUME.exec(root)?.[1];
  if (name === undefined)
    return root === '/' ? `a mount of the type ${type}` : `a bind of ${root} on ${source}`;
  return /^[\da-f]{64}$/.test(name)
    ? `the anonymous volume ${name.slice(0, 12)} (as from an image's VOLUME)`
    : `the local volume ${name}`;
}

function placeOf({ pid, mounts }: MountView, search: BypassSearch): string {
  if (isMachines(mounts, search)) return 'on this machine';
  const pod = podOfMounts(mounts);
  if (pod !== null) return `in the pod ${pod}`;
  const files = mounts.filter(({ point }) => ENGINE_FILE.test(point));
  const [id] = files.flatMap(({ root }) => CONTAINER_ID.exec(root)?.[1] ?? []);
  return id === undefined ? `for the process ${pid}` : `in the container ${id}`;
}
