/** What a machine remembers of its last mount of a volume, and what follows for the next. */

import fs from 'node:fs';
import path from 'node:path';

import { syncName, syncPath } from '../../base/disk/durable.ts';
import { isOutOfRoom } from '../../base/disk/out-of-room.ts';
import type { MountedVolume } from '../fuse/channel.ts';
import type { LastHolder, VolumeOrigin } from '../store/last-holder.ts';

/** The circumstances of a mount. */
export interface MountRecord extends VolumeOrigin {
  readonly caches: readonly string[];
  /** Unless strict, until the last drain: the caches may reflect commits that the volume loses. */
  readonly mayBeAhead: boolean;
}

/** What has happened to the local files since the last mount. */
export interface Staleness {
  /** Whether the volume has changed without this machine. */
  readonly hasMovedOn: boolean;
  /** The patterns of the caches to empty. */
  readonly caches: readonly string[];
}

/** The name of the record in a volume's own folder. */
export const LAST_MOUNT_FILE = 'last-mount-1.json';

/** `last` is null before a machine's first mount, and after one by 0.6 or on a full disk. */
export function stalenessOf(
  holder: LastHolder,
  last: MountRecord | null,
  now: MountRecord,
): Staleness {
  if (last === null)
    return { hasMovedOn: holder === 'another', caches: holder === 'none' ? [] : now.caches };
  const hasMovedOn =
    holder !== 'this node' ||
    last.cluster !== now.cluster ||
    now.groups.some((id) => !last.groups.includes(id));
  if (hasMovedOn || last.mayBeAhead) return { hasMovedOn, caches: now.caches };
  // The files of a new cache were only excluded so far, and so can have any age.
  return { hasMovedOn, caches: now.caches.filter((one) => !last.caches.includes(one)) };
}

/** A damaged record counts as missing, which empties the caches. */
export function readLastMount(volume: MountedVolume): MountRecord | null {
  if (!fs.existsSync(fileOf(volume))) return null;
  return parseLastMount(fs.readFileSync(fileOf(volume), 'utf8'));
}

/** Returns null for a damaged record. */
export function parseLastMount(text: string): MountRecord | null {
  try {
    const record = JSON.parse(text) as MountRecord | null;
    return Array.isArray(record?.groups) && Array.isArray(record.caches) ? record : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/**
 * Replaces the record durably, unless it is the same. A full disk is left without a record, so the
 * next mount empties the caches.
 */
export function writeLastMount(volume: MountedVolume, record: MountRecord): void {
  const file = fileOf(volume);
  const text = JSON.stringify(record);
  if (text === JSON.stringify(readLastMount(volume))) return;
  try {
    fs.writeFileSync(`${file}.new`, text, { flush: true });
    fs.renameSync(`${file}.new`, file);
  } catch (error) {
    if (!isOutOfRoom(error)) throw error;
    for (const one of [file, `${file}.new`]) fs.rmSync(one, { force: true });
    return syncPath(path.dirname(file));
  }
  syncName(file);
}

function fileOf({ local }: MountedVolume): string {
  return path.join(path.dirname(local), LAST_MOUNT_FILE);
}
