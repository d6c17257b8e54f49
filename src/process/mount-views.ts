/** Reads the mounts of other processes. A node makes these calls through `process-thread.ts`. */

import fs from 'node:fs';

import { holdsData } from './bound-data.ts';
import { type Bypass, bypassesIn, type MountView } from './bypasses.ts';
import { readMountTable } from './mount-table.ts';

/** What `findBinder` looks for. */
export interface BindSearch {
  readonly device: string;
  /** How the paths end at which the file system does not count. */
  readonly ending: string;
  /** The process to examine first. */
  readonly likely: number;
}

/** Returns the bypasses, in any namespace, of the volumes whose mounts have one of `marks`. */
export function findBypasses(marks: readonly string[]): Bypass[] {
  const machine = [...readMountTable('self'), ...readMountTable(1)];
  return bypassesIn(distinctViews(), { marks, machine, holdsData });
}

/** Returns a process that has a file system at another path than the machine has, or null. */
export function findBinder({ device, ending, likely }: BindSearch): number | null {
  const hasBind = ({ mounts }: MountView): boolean =>
    mounts.some((one) => one.device === device && !one.point.endsWith(ending));
  if (hasBind({ pid: likely, mounts: readMountTable(likely) })) return likely;
  return distinctViews().find(hasBind)?.pid ?? null;
}

/** Yields the node's own view, and then one for each further namespace and root directory. */
function* distinctViews(): Generator<MountView> {
  const seen = new Set<string>();
  const pids = fs.readdirSync('/proc').map(Number).filter(Number.isInteger);
  for (const pid of [process.pid, ...pids]) {
    const key = viewKeyOf(pid);
    if (key === null || seen.has(key)) continue;
    const mounts = readMountTable(pid);
    // The process may have ended just now.
    if (mounts.length === 0) continue;
    seen.add(key);
    yield { pid, mounts };
  }
}

/** Returns null for a process that has ended. Reading the links touches no file system. */
function viewKeyOf(pid: number): string | null {
  try {
    return fs.readlinkSync(`/proc/${pid}/ns/mnt`) + fs.readlinkSync(`/proc/${pid}/root`);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // The links of another user's process are closed, but its table is not.
    return code === 'ENOENT' || code === 'ESRCH' ? null : String(pid);
  }
}
