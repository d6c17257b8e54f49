/** Decides where a process must go to survive a kill of the node's cgroup. Pure. */

import { posix } from 'node:path';

import { isWithin } from './file-places.ts';
import type { MountEntry } from './mount-table.ts';

/** What the node knows about its cgroups. */
export interface CgroupFacts {
  /** The text of /proc/self/cgroup. */
  readonly own: string;
  /** The text of /proc/1/cgroup. */
  readonly init: string;
  readonly mounts: readonly MountEntry[];
}

/** Whether a child of the node must and can leave the node's cgroup. */
export type CgroupMoves =
  /** The node's cgroup has process 1, whose death ends every process that the node can see. */
  | { readonly kind: 'needless' }
  | { readonly kind: 'impossible'; readonly reason: string }
  /** The destination in each hierarchy. */
  | { readonly kind: 'possible'; readonly folders: readonly string[] };

/** All nodes of a machine use this one cgroup, so none is left over when a node is killed. */
export const WATCHDOG_CGROUP = 'quorlite-watchdogs';

/** The hierarchies in which managers track the processes of a service. Version 2 has no name. */
const TRACKING: ReadonlySet<string> = new Set(['', 'name=systemd', 'freezer', 'pids']);

/**
 * The destination lies in the innermost cgroup that has both the node and process 1, and never
 * outside the node's cgroup namespace. So it outlives the node's pod or slice too. Another
 * hierarchy of version 1 is left only if the node has the same path there: otherwise that cgroup is
 * a limit that somebody else has set.
 */
export function cgroupMovesOf({ own, init, mounts }: CgroupFacts): CgroupMoves {
  const ofInit = pathsIn(init);
  const apart = [...pathsIn(own)]
    .map(([hierarchy, path]) => ({
      hierarchy,
      path,
      common: commonPath(path, ofInit.get(hierarchy)),
    }))
    .filter(({ hierarchy, path }) => !contains(path, ofInit.get(hierarchy)));
  const tracked = apart.filter(({ hierarchy }) => TRACKING.has(hierarchy)).map(({ path }) => path);
  if (tracked.length === 0) return { kind: 'needless' };
  const leavable = apart.filter(
    ({ path }) => tracked.includes(path) && path !== '/' && contains('/', path),
  );
  if (leavable.length === 0)
    return { kind: 'impossible', reason: "the node's cgroup namespace has no other cgroup" };
  const folders = leavable.flatMap(({ hierarchy, common }) => {
    const mount = mounts.findLast(
      (one) => isWritableMountOf(one, hierarchy) && contains(one.root, common),
    );
    if (mount === undefined) return [];
    return posix.join(mount.point, posix.relative(mount.root, common), WATCHDOG_CGROUP);
  });
  if (folders.length < leavable.length)
    return { kind: 'impossible', reason: "the machine's cgroups are read-only or not mounted" };
  return { kind: 'possible', folders };
}

/** Returns a process's path in each hierarchy. A path outside the namespace begins with `/..`. */
function pathsIn(text: string): ReadonlyMap<string, string> {
  const lines = text.matchAll(/^\d+:([^:\n]*):(.*)$/gm);
  return new Map(lines.map(([, hierarchy, path]) => [String(hierarchy), String(path)]));
}

function contains(outer: string, inner: string | undefined): boolean {
  if (inner === undefined || inner.split('/').includes('..')) return false;
  return isWithin(inner, outer);
}

function commonPath(path: string, other: string | undefined): string {
  return path === '/' || contains(path, other) ? path : commonPath(posix.dirname(path), other);
}

function isWritableMountOf({ type, options, isWritable }: MountEntry, hierarchy: string): boolean {
  if (!isWritable) return false;
  if (hierarchy === '') return type === 'cgroup2';
  return type === 'cgroup' && hierarchy.split(',').every((one) => options.split(',').includes(one));
}
