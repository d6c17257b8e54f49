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

/** Call this after the kill, while the volumes of `mark` are still mounted. */
export async function findStaleReaders(mark: string): Promise<ProcessStatus[]> {
  const living = allProcesses().filter(({ isKilled, isZombie }) => !isKilled && !isZombie);
  const reads = await Promise.all(living.map(({ pid }) => unlessStuck(hasOpenFile(pid, mark))));
  return living.filter((_, at) => reads[at] === true);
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
