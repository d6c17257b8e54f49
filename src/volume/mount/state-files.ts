/**
 * The small files through which a mount, its node and its sweeper share their state. The node makes
 * all of them before the mount starts, so that none needs room later.
 */

import fs from 'node:fs';

import { makeKnownCallersFile } from '../../process/unknown-callers.ts';
import { makeWritingContainersFile } from '../../process/writing-containers.ts';
import { COUNT_FILES } from '../fuse/awaited-counts.ts';
import { type MountedVolume, stateFolderOf } from '../fuse/channel.ts';
import { hasRoomFor } from '../fuse/full-disk.ts';

/** The file system in memory, which has the files that a full disk refuses. */
export const MEMORY_FOLDER = '/dev/shm';

/**
 * Makes the state files in the scratch directories, or else in a new folder in memory.
 *
 * @returns the `memoryFolder` of the mount's task, which the caller must delete
 */
export function makeStateFiles(volumes: readonly MountedVolume[]): string | null {
  if (hasRoomFor(() => makeAll(volumes, null))) return null;
  const memoryFolder = fs.mkdtempSync(`${MEMORY_FOLDER}/quorlite-`);
  try {
    makeAll(volumes, memoryFolder);
  } catch (error) {
    fs.rmSync(memoryFolder, { recursive: true });
    throw error;
  }
  return memoryFolder;
}

function makeAll(volumes: readonly MountedVolume[], memoryFolder: string | null): void {
  for (const volume of volumes) {
    const folder = stateFolderOf({ memoryFolder }, volume);
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    for (const name of COUNT_FILES) fs.writeFileSync(`${folder}/${name}`, '', { mode: 0o600 });
    makeKnownCallersFile(folder);
    makeWritingContainersFile(folder);
  }
}
