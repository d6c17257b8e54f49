/** Recognizes the mounts of quorlite in a table of mounts. */

import type { MountEntry } from './mount-table.ts';

/** The source of the read-only mount that covers the bare folder of a volume. */
export const COVER_SOURCE = 'quorlite-seal';

/** Whether a mount is a volume. Dead mounts of release 0.6 can lack the subtype. */
export function isVolumeMount({ type, source }: MountEntry): boolean {
  return type === 'fuse.quorlite' || (type === 'fuse' && source.startsWith('quorlite:'));
}

/** Whether a mount is a volume of an instance whose mark begins with `mark`. */
export function isSourceOf(mount: MountEntry, mark: string): boolean {
  return isVolumeMount(mount) && mount.source.split(':')[2]?.startsWith(mark) === true;
}

/** Returns the mark of the instance that a volume's mount belongs to. */
export function markOf({ source }: MountEntry): string {
  return String(source.split(':')[2]);
}

/** Returns the name of the volume that a mount shows. */
export function volumeNameOf({ source }: MountEntry): string {
  return String(source.split(':')[1]);
}
