/** Measures the disk space of a running node. */

import fs from 'node:fs';
import { join } from 'node:path';

import { sum } from '../processes.ts';

const BLOCK_BYTES = 512;

/** Returns the bytes that a directory takes, with its deleted files that `pids` have open. */
export function diskBytesOf(directory: string, pids: readonly number[]): number {
  const { dev } = fs.statSync(directory);
  const bytesByInode = new Map<number, number>();
  const add = (path: string, stats: fs.Stats | null): void => {
    if (stats?.dev !== dev) return;
    bytesByInode.set(stats.ino, stats.blocks * BLOCK_BYTES);
    if (stats.isDirectory()) addEntries(path);
  };
  const addEntries = (parent: string): void => {
    for (const path of pathsIn(parent)) {
      const stats = unlessGone(() => fs.lstatSync(path));
      add(path, stats);
    }
  };
  addEntries(directory);
  for (const link of pids.flatMap((pid) => pathsIn(`/proc/${pid}/fd`))) {
    const target = unlessGone(() => fs.readlinkSync(link));
    if (target?.startsWith(`${directory}/`) !== true || !target.endsWith(' (deleted)')) continue;
    const stats = unlessGone(() => fs.statSync(link));
    if (stats?.isFile() === true) add(link, stats);
  }
  return sum([...bytesByInode.values()]);
}

function pathsIn(directory: string): string[] {
  const names = unlessGone(() => fs.readdirSync(directory)) ?? [];
  return names.map((name) => join(directory, name));
}

function unlessGone<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}
