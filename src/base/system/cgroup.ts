/**
 * Reads the memory limit of Linux's control groups. `process.constrainedMemory()` looks only at the
 * process's own group, and takes the soft limit of version 1, which is a reservation, for a limit.
 */

import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** How each version of cgroups shows in /proc/self, and where it has the limits of a group. */
const VERSIONS = [
  {
    membership: /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m,
    mount: / - cgroup \S+ (?:\S*,)?memory(?:,|$)/,
    // The second includes the parents that a container cannot see.
    limits: {
      'memory.limit_in_bytes': /^(\d+)$/m,
      'memory.stat': /^hierarchical_memory_limit (\d+)$/m,
    },
  },
  {
    membership: /^0::(.*)$/m,
    mount: / - cgroup2 /,
    // Above `memory.high`, the kernel all but stops the process.
    limits: { 'memory.max': /^(\d+)$/m, 'memory.high': /^(\d+)$/m },
  },
] as const;

/**
 * Returns the least limit of this process's cgroup and its visible parents, in bytes, or Infinity.
 * Returns null if the process cannot find its cgroup.
 */
export function cgroupMemoryBytes(): number | null {
  const memberships = textOf('/proc/self/cgroup');
  const mounts = textOf('/proc/self/mountinfo').split('\n');
  for (const { membership, mount, limits } of VERSIONS) {
    const group = membership.exec(memberships)?.[1];
    if (group === undefined) continue;
    const folders = mounts.filter((one) => mount.test(one)).flatMap((one) => foldersOf(group, one));
    if (folders.length === 0) return null;
    const found = Object.entries(limits).flatMap(([file, pattern]) =>
      folders.map((folder) => Number(pattern.exec(textOf(`${folder}/${file}`))?.[1] ?? Infinity)),
    );
    return Math.min(...found);
  }
  return null;
}

/** Returns the folders of a group and its parents in a mount, which is a line of mountinfo. */
function foldersOf(group: string, mount: string): string[] {
  const [root = '', point = ''] = mount.split(' ').slice(3).map(unescaped);
  const names = posix.relative(root, group).split('/').filter(Boolean);
  if (names.includes('..')) return [];
  return [point, ...names.map((_, at) => posix.join(point, ...names.slice(0, at + 1)))];
}

/** In mountinfo, a space or a backslash is written in octal. */
function unescaped(field: string): string {
  return field.replaceAll(/\\([0-7]{3})/g, (_, code: string) =>
    String.fromCodePoint(Number.parseInt(code, 8)),
  );
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    // Other systems lack these files, and so does a group without the memory controller.
    return '';
  }
}
