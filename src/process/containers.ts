/** Decides from its mounts whether a process is in a container that was given a volume. Pure. */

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
 * | read-only, or through a bind of the machine's root | no |
 * | as a bind of its container | yes |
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
    if (!isSourceOf(mount, mark) || !mount.isWritable) return false;
    if (sharesRoot && isCopied(mount)) return false;
    if (mount.parent === top.id) return true;
    const above = mounts.filter(({ point }) => mount.point.startsWith(`${point}/`));
    if (above.some((one) => isRootOf(machine, one))) return false;
    return writers.has(String(containerKeyOf(mounts)));
  });
}

function isRootOf(machine: readonly MountEntry[], { device, root }: MountEntry): boolean {
  return machine.some((one) => one.point === '/' && one.device === device && one.root === root);
}
