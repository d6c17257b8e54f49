/** The mounts that a process sees, from /proc/PID/mountinfo. See proc_pid_mountinfo(5). */

import fs from 'node:fs';
import { crc32 } from 'node:zlib';

/** One line of the table. */
export interface MountEntry {
  readonly id: number;
  readonly parent: number;
  /** The file system, as `major:minor`. */
  readonly device: string;
  /** The directory of that file system which is mounted. */
  readonly root: string;
  readonly point: string;
  readonly isWritable: boolean;
  /** Mounts in one peer group pass new mounts on to each other. Null unless it is shared. */
  readonly peerGroup: number | null;
  readonly type: string;
  readonly source: string;
  /** The options of the file system. Those of an overlay name its container. */
  readonly options: string;
}

const LINE = /^(\d+) (\d+) (\S+) (\S+) (\S+) (r[ow])\S*(?: shared:(\d+))?.*? - (\S+) (\S*) (.*)/gm;

const ID_BYTES_MAX = 16;

/**
 * Returns no mounts for a process that has ended or is hidden. The call never waits for a mount.
 */
export function readMountTable(pid: number | 'self'): MountEntry[] {
  try {
    return parseMountTable(fs.readFileSync(`/proc/${pid}/mountinfo`, 'utf8'));
  } catch (error) {
    if (isEndedOrHidden(error)) return [];
    throw error;
  }
}

/**
 * Returns the id of a process's first mount, or null. Processes with the same id share a namespace.
 * Unlike the link to that namespace, this never waits for the process.
 */
export function readFirstMountId(pid: number | 'self'): number | null {
  let descriptor: number | null = null;
  try {
    descriptor = fs.openSync(`/proc/${pid}/mountinfo`, 'r');
    const start = Buffer.alloc(ID_BYTES_MAX);
    return fs.readSync(descriptor, start) === 0 ? null : Number.parseInt(start.toString(), 10);
  } catch (error) {
    if (isEndedOrHidden(error)) return null;
    throw error;
  } finally {
    if (descriptor !== null) fs.closeSync(descriptor);
  }
}

function isEndedOrHidden(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return ['ENOENT', 'ESRCH', 'EINVAL', 'EACCES', 'EPERM'].includes(String(code));
}

/** Returns the mounts in the text of a table. */
export function parseMountTable(text: string): MountEntry[] {
  return [...text.matchAll(LINE)].map(
    ([, id, parent, device, root, point, access, peerGroup, type, source, options]) => ({
      id: Number(id),
      parent: Number(parent),
      device: String(device),
      root: unescaped(String(root)),
      point: unescaped(String(point)),
      isWritable: access === 'rw',
      peerGroup: peerGroup === undefined ? null : Number(peerGroup),
      type: String(type),
      source: unescaped(String(source)),
      options: String(options),
    }),
  );
}

/** Returns a text that is equal for the processes of one container, and differs for all others. */
export function containerKeyOf(table: readonly MountEntry[]): string | null {
  const top = table.find(({ point }) => point === '/');
  return top === undefined
    ? null
    : `${top.id} ${top.device} ${crc32(top.root)} ${crc32(top.options)}`;
}

/** Returns the text that a field of the table stands for. */
export function unescaped(field: string): string {
  return field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCodePoint(Number.parseInt(octal, 8)),
  );
}
