/**
 * The small files through which a mount, its node and its sweeper share their state. The node makes
 * all of them before the mount starts, so that none needs room later.
 *
 * A folder in memory goes with its mount, or by its watchdog. If the node and the watchdog are both
 * killed, the next mount knows it by its name: one process at a time has a data directory.
 */

import { randomBytes } from 'node:crypto';
import fs from 'node:fs';

import { must } from '../../base/pure/assert.ts';
import { isSystemError } from '../../base/system/failures.ts';
import { makeKnownCallersFile } from '../../process/unknown-callers.ts';
import { makeWritingContainersFile } from '../../process/writing-containers.ts';
import { COUNT_FILES } from '../fuse/awaited-counts.ts';
import { type MountedVolume, stateFolderOf } from '../fuse/channel.ts';
import { hasRoomFor } from '../fuse/full-disk.ts';
import { dataDirectoryOf } from './volume-options.ts';

/** The file system in memory, which has the files that a full disk refuses. */
export const MEMORY_FOLDER = '/dev/shm';

/** Tells the folders of this process from those of earlier ones, which may have had its id. */
const PROCESS_TOKEN = randomBytes(8).toString('hex');

/**
 * Makes the state files in the scratch directories, or else in a new folder in memory.
 *
 * @returns the `memoryFolder` of the mount's task, which the caller must delete
 */
export function makeStateFiles(volumes: readonly MountedVolume[]): string | null {
  const prefix = prefixOf(must(volumes[0], () => 'A mount has no volume'));
  removeLeftovers(prefix);
  if (hasRoomFor(() => makeAll(volumes, null))) return null;
  const memoryFolder = fs.mkdtempSync(`${MEMORY_FOLDER}/${prefix}${PROCESS_TOKEN}-`);
  try {
    makeAll(volumes, memoryFolder);
  } catch (error) {
    fs.rmSync(memoryFolder, { recursive: true });
    throw error;
  }
  return memoryFolder;
}

/** Containers may share the memory folder, and have different data directories at one path. */
function prefixOf(volume: MountedVolume): string {
  const { dev, ino } = fs.statSync(dataDirectoryOf(volume), { bigint: true });
  return `quorlite-${dev}-${ino}-`;
}

function removeLeftovers(prefix: string): void {
  try {
    for (const name of fs.readdirSync(MEMORY_FOLDER)) {
      if (!name.startsWith(prefix) || name.startsWith(prefix + PROCESS_TOKEN)) continue;
      const folder = `${MEMORY_FOLDER}/${name}`;
      const isOwn = fs.lstatSync(folder, { throwIfNoEntry: false })?.uid === process.geteuid?.();
      if (isOwn) fs.rmSync(folder, { recursive: true, force: true });
    }
  } catch (error) {
    // The machine may have no such folder. No mount fails for a leftover, and the next tries again.
    if (!isSystemError(error)) throw error;
  }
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
