/** Judges the figures of a disk, for a running node and for `doctor node`. */

import type { NodeFigures } from './node-figures.ts';
import type { ProblemReport } from './problems/problem.ts';

const MIB = 2 ** 20;

/** Enough for the journal files of a start, and the space that a node needs to accept writes. */
const FREE_BYTES_MIN = 128 * MIB;
const FREE_BYTES_LOW = 1024 * MIB;

/** Slower syncs cause a warning, because every write waits for a sync. */
const SYNC_MS_SLOW = 25;

/**
 * The shortest plausible time for a sync to a real disk. A faster file system either keeps its data
 * in memory or ignores syncs.
 */
export const DISK_MS_MIN = 0.008;

/** The free space of a disk, and the line of `--keep-free`. */
export type DiskRoom = Pick<NodeFigures, 'diskFreeBytes' | 'keepFreeBytes'>;

/** Says how much of a disk is free, and how far that is from the line. */
export function spaceText({ diskFreeBytes, keepFreeBytes = 0 }: DiskRoom): string {
  const free = `${mebibytesText(diskFreeBytes)} are free`;
  if (keepFreeBytes === 0) return free;
  const distance = mebibytesText(Math.abs(diskFreeBytes - keepFreeBytes));
  const side = diskFreeBytes < keepFreeBytes ? 'less' : 'more';
  return `${free}, ${distance} ${side} than --keep-free`;
}

/** Returns null if the disk has enough room above the line. */
export function spaceProblemOf(room: DiskRoom): ProblemReport | null {
  const { diskFreeBytes, keepFreeBytes = 0 } = room;
  if (diskFreeBytes - keepFreeBytes >= FREE_BYTES_LOW) return null;
  const level = diskFreeBytes < FREE_BYTES_MIN ? 'error' : 'warning';
  return { kind: 'space-low', level, message: spaceText(room) };
}

/** Says how long a typical sync takes. */
export function syncText(syncMs: number): string {
  return `A disk sync takes ${Number(syncMs.toPrecision(3))} ms`;
}

/** Returns null if a typical sync is neither too slow nor implausibly fast. */
export function syncProblemOf(syncMs: number): ProblemReport | null {
  if (syncMs >= DISK_MS_MIN && syncMs <= SYNC_MS_SLOW) return null;
  const remedy =
    syncMs > SYNC_MS_SLOW
      ? 'Disk syncs are slow, and every write waits for one. Put --data on a local SSD'
      : 'Disk syncs are so fast that the data probably does not reach a real disk. ' +
        'Put --data on persistent storage';
  return { kind: 'disk-slow', message: syncText(syncMs), remedy };
}

function mebibytesText(bytes: number): string {
  const digits = String(Math.floor(bytes / MIB));
  return `${digits.replaceAll(/\B(?=(\d{3})+$)/g, ',')} MiB`;
}
