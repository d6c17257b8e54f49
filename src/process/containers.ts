/** Decides from its mounts whether a process is in a container that was given a volume. Pure. */

import { posix } from 'node:path';

import { isKubeletMountPoint } from './kubelet-paths.ts';
import { COVER_SOURCE, isSourceOf } from './mount-sources.ts';
import { containerKeyOf, type MountEntry } from './mount-table.ts';

/** What is known about the volumes of an instance. */
export interface VolumeSighting {
  /** The instance's mark, or the prefix of all marks of a node. */
  readonly mark: string;
  /** The folders of the volumes. */
  readonly paths: readonly string[];
  /** The mounts of the node, and those of the machine's first process. */
  readonly machine: readonly MountEntry[];
  /** The `containerKeyOf` of each container that has changed a volume. */
  readonly writers: ReadonlySet<string>;
}

/** What a process sees. */
export interface ProcessView {
  readonly mounts: readonly MountEntry[];
  readonly hasOwnPids: boolean;
}

/**
 * | the process sees the volume | it belongs to the instance |
 * | --- | --- |
 * | in the machine's mounts, or a copy of them | no |
 * | through a bind of the machine's root | no |
 * | in kubelet's folder, as kubelet, its runtime and backup agents do | no |
 * | as a bind of its container, also a read-only one | yes |
 * | through a bind of a parent folder | once its container has changed the volume |
 */
export function isGivenVolume(
  { mounts, hasOwnPids }: ProcessView,
  sighting: VolumeSighting,
): boolean {
  const { mark, paths, machine, writers } = sighting;
  const top = mounts.find(({ point }) => point === '/');
  if (top === undefined || machine.some(({ id }) => id === top.id)) return false;
  const sharesRoot = isRootOf(machine, top);
  if (sharesRoot && !hasOwnPids) return false;
  const isCopied = ({ point, source }: MountEntry): boolean =>
    paths.includes(point) ||
    machine.some((one) => one.point === point && [source, COVER_SOURCE].includes(one.source));
  return mounts.some((mount) => {
    if (!isSourceOf(mount, mark) || isKubeletMountPoint(mount.point)) return false;
    if (sharesRoot && isCopied(mount)) return false;
    if (mount.parent === top.id) return true;
    const above = mounts.filter(({ point }) => mount.point.startsWith(`${point}/`));
    if (above.some((one) => isRootOf(machine, one))) return false;
    return writers.has(String(containerKeyOf(mounts))) || !cameWithParent(mount, mounts, sighting);
  });
}

/** A mount that came with a parent folder covers the same directory as it does on the machine. */
function cameWithParent(
  mount: MountEntry,
  mounts: readonly MountEntry[],
  { mark, paths, machine }: VolumeSighting,
): boolean {
  const parent = mounts.find(({ id }) => id === mount.parent);
  if (parent === undefined || parent.source === COVER_SOURCE) return true;
  const covered = directoryIn(parent, mount.point);
  // The machine may have unmounted the folders in `paths` already.
  const pointsIn = (outer: MountEntry): string[] => [
    ...paths.filter(
      (path) => !isSourceOf(outer, mark) && `${path}/`.startsWith(posix.join(outer.point, '/')),
    ),
    ...machine.filter((one) => one.parent === outer.id).map(({ point }) => point),
  ];
  return machine
    .filter(({ device }) => device === parent.device)
    .some((outer) => pointsIn(outer).some((point) => directoryIn(outer, point) === covered));
}

/** Returns a path in a mount as its file system names it. */
function directoryIn({ root, point }: MountEntry, path: string): string {
  return posix.join(root, posix.relative(point, path));
}

function isRootOf(machine: readonly MountEntry[], { device, root }: MountEntry): boolean {
  return machine.some((one) => one.point === '/' && one.device === device && one.root === root);
}
