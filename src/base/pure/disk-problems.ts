/** Judges the figures of a disk, for a running node and for `doctor node`. */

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

/** Says how much of a disk is free. */
export function spaceText(freeBytes: number): string {
  const digits = String(Math.floor(freeBytes / MIB));
  return `${digits.replaceAll(/\B(?=(\d{3})+$)/g, ',')} MiB are free`;
}

/** Returns null if the disk has enough free space. */
export function spaceProblemOf(freeBytes: number): ProblemReport | null {
  if (freeBytes >= FREE_BYTES_LOW) return null;
  const level = freeBytes < FREE_BYTES_MIN ? 'error' : 'warning';
  return { kind: 'space-low', level, message: spaceText(freeBytes) };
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
