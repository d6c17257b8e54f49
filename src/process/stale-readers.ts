/**
 * Finds the bystanders that keep a file of an ended mount open. The kernel's cache and their own go
 * on answering them, so they may never get an error.
 */

import fs from 'node:fs/promises';

import { isSystemError, nullIf } from '../base/system/failures.ts';
import { isSourceOf } from './mount-sources.ts';
import { readMountTable } from './mount-table.ts';
import { allProcesses, type ProcessStatus } from './processes.ts';
import { unlessStuck } from './stuck.ts';

/** A failover waits for the search, so only the first descriptors of a process are read. */
const DESCRIPTORS_MAX = 64;

/** The search ends after this much processor time, which a stall does not use up. */
const CPU_MICROSECONDS_MAX = 500_000;

/** So many processes are examined at a time, because each can be stuck. */
const LANES = 16;

/** Call this after the kill, while the volumes of `mark` are still mounted. */
export async function findStaleReaders(mark: string): Promise<ProcessStatus[]> {
  const living = allProcesses().filter(({ isKilled, isZombie }) => !isKilled && !isZombie);
  // The kernel's threads and the system's services have the lowest ids.
  const queue = living.toSorted((a, b) => b.pid - a.pid).values();
  const readers = new Set<number>();
  const start = process.cpuUsage();
  const examine = async (): Promise<void> => {
    for (const { pid } of queue) {
      const { user, system } = process.cpuUsage(start);
      if (user + system >= CPU_MICROSECONDS_MAX) return;
      if ((await unlessStuck(hasOpenFile(pid, mark))) === true) readers.add(pid);
    }
  };
  await Promise.all(Array.from({ length: LANES }, examine));
  return living.filter(({ pid }) => readers.has(pid));
}

async function hasOpenFile(pid: number, mark: string): Promise<boolean> {
  const descriptors = await fs.readdir(`/proc/${pid}/fd`);
  if (descriptors.length === 0) return false;
  const mounts = readMountTable(pid).filter((one) => isSourceOf(one, mark));
  if (mounts.length === 0) return false;
  const first = descriptors
    .map(Number)
    .toSorted((a, b) => a - b)
    .slice(0, DESCRIPTORS_MAX);
  const paths = await Promise.all(
    first.map((one) => fs.readlink(`/proc/${pid}/fd/${one}`).catch(nullIf(isSystemError))),
  );
  return mounts.some(({ point }) => paths.some((path) => path?.startsWith(`${point}/`) === true));
}
