/**
 * Names a file by its file system and its path within that. Unlike a path of a process, or the
 * device of `stat` on btrfs and overlayfs, this name is the same in every namespace. Pure.
 */

import { posix } from 'node:path';

import { type MountEntry, unescaped } from './mount-table.ts';

/** A file, or a directory with all below it. The root of a mount is such a place. */
export type FilePlace = Pick<MountEntry, 'device' | 'root'>;

/** Returns the mount that shows an absolute path, or null if the table lacks it, as in a chroot. */
export function mountOf(table: readonly MountEntry[], file: string): MountEntry | null {
  const above = table.filter(({ point }) => isWithin(file, point));
  above.sort((one, other) => one.point.length - other.point.length);
  // The first mount on the way hides those that its parent has further down.
  const topOf = (mount: MountEntry): MountEntry => {
    const next = above.find((one) => one.parent === mount.id && one !== mount);
    return next === undefined ? mount : topOf(next);
  };
  return above[0] === undefined ? null : topOf(above[0]);
}

/** Returns the place of a path that `mount` shows. */
export function placeIn({ device, root, point }: MountEntry, file: string): FilePlace {
  return { device, root: posix.join(root, posix.relative(point, file)) };
}

/** Returns that place, and for an overlay also the one where `machine` stores the writes. */
export function placesIn(
  mount: MountEntry,
  file: string,
  machine: readonly MountEntry[],
): FilePlace[] {
  const place = placeIn(mount, file);
  const upper = /(?:^|,)upperdir=(\/[^,]*)/.exec(mount.options)?.[1];
  if (upper === undefined) return [place];
  const stored = posix.join(unescaped(upper), place.root);
  const disk = mountOf(machine, stored);
  return disk === null || disk.device === mount.device ? [place] : [place, placeIn(disk, stored)];
}

/** Returns a text that is equal for a mount and its copies in namespaces and recursive binds. */
export function mountKeyOf(table: readonly MountEntry[], mount: MountEntry): string {
  const parent = table.find(({ id }) => id === mount.parent);
  return JSON.stringify([mount.device, mount.root, parent && placeIn(parent, mount.point)]);
}

/** Whether an absolute path is `top`, or is below it. */
export function isWithin(file: string, top: string): boolean {
  return file === top || file.startsWith(top.endsWith('/') ? top : `${top}/`);
}
