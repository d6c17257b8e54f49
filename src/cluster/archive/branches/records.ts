/**
 * Each past has its own *branch*: a folder that is a whole archive. This file says which branch is
 * the present one. Nothing here does I/O.
 *
 * - A branch *closes* another through a log object. An object after that opens the other again.
 * - A closed branch is *settled* if its writes are contained in a later one, or were dismissed.
 *   Only a settled branch is ever deleted.
 */

import type { ClusterId } from '../../../base/pure/ids.ts';
import { PREDECESSORS_MAX } from '../../../replication/journal/lineage.ts';
import type { Manifest } from '../manifest.ts';
import type { BranchId, Closing, Closings } from './stored.ts';

export type { BranchId, Closing, Closings, Fork } from './stored.ts';

/** The branch of the first writer. Its objects lie directly in the archive's place. */
export const ROOT: BranchId = 'root';

/** A branch that has a log, or has had one. */
export interface BranchFacts {
  readonly id: BranchId;
  /** The highest number of a log object or a summary, whether or not it can be read. */
  readonly newest: number;
  /** Null if the branch cannot be read. */
  readonly manifest: Manifest | null;
}

/** Returns what closes a branch, or null if it is open. */
export function closingOf(all: readonly BranchFacts[], branch: BranchFacts): Closing | null {
  const { id, newest } = branch;
  const writer = writerOf(branch);
  // The root of an emptied place begins anew, maybe for another cluster.
  const applies = ({ through, cluster }: Closing): boolean =>
    through >= newest && (cluster === null || writer === null || cluster === writer);
  return strongestOf(closingsOf(all, id).filter(applies));
}

/** Returns the branches that nothing closes, oldest first. */
export function openIn<B extends BranchFacts>(all: readonly B[]): B[] {
  return oldestFirst(all.filter((branch) => closingOf(all, branch) === null));
}

/** Whether a branch may be deleted once its retention has passed. */
export function isSettled(all: readonly BranchFacts[], branch: BranchFacts): boolean {
  return (closingOf(all, branch)?.settledMs ?? null) !== null;
}

/** Whether a branch is being deleted, and so may lack any object. */
export function isExpired(all: readonly BranchFacts[], branch: BranchFacts): boolean {
  return closingOf(all, branch)?.isExpired === true;
}

/** Returns a branch and those that have served before it, newest first. */
export function lineOf<B extends BranchFacts>(all: readonly B[], head: B): B[] {
  const line: B[] = [];
  let next: B | undefined = head;
  while (next !== undefined && !line.includes(next)) {
    const parent: BranchId | null | undefined = next.manifest?.fork?.parent;
    line.push(next);
    next = all.find(({ id }) => id === parent);
  }
  return line;
}

/** Returns the cluster that has replaced `cluster` and when, or null if none has. */
export function successorOf(
  all: readonly BranchFacts[],
  cluster: ClusterId,
): Pick<Closing, 'by' | 'atMs'> | null {
  if (openIn(all).some((branch) => writerOf(branch) === cluster)) return null;
  const closings = Object.values(mergedClosings(all, null));
  const own = closings.filter((one) => one.cluster === cluster && one.by !== cluster);
  const [last] = own.sort((a, b) => b.atMs - a.atMs);
  if (last !== undefined) return last;
  // Up to release 0.8, a successor went on in the same log.
  const { replaced = [], cluster: by = null } = all.find(({ id }) => id === ROOT)?.manifest ?? {};
  const atMs = replaced.find((one) => one.cluster === cluster)?.atMs;
  return atMs === undefined || by === null ? null : { by, atMs };
}

/**
 * Returns the branches whose key `cluster` may change: its own, and those that follow them. The
 * cluster may be a trial with a key of its own, so it leaves the rest alone while any of them is
 * open, or was closed after `answeredMs`. The writer of such a branch may be about to open it.
 */
export function branchesToRekey<B extends BranchFacts>(
  all: readonly B[],
  cluster: ClusterId,
  answeredMs: number,
): B[] {
  const isOwn = (branch: B): boolean => lineOf(all, branch).some((b) => writerOf(b) === cluster);
  const isLeft = (branch: B): boolean => (closingOf(all, branch)?.atMs ?? Infinity) < answeredMs;
  const isAlone = all.every((branch) => isOwn(branch) || isLeft(branch));
  return all.filter((branch) => isAlone || isOwn(branch));
}

/**
 * Returns the closings that the branch `keeper` repeats, so that they outlast the branches that
 * have made them. Those of the last deleted branches stay, for a writer that returns late.
 */
export function mergedClosings(all: readonly BranchFacts[], keeper: BranchId | null): Closings {
  const ids = new Set(all.flatMap(({ manifest }) => Object.keys(manifest?.closed ?? {})));
  const kept: [BranchId, Closing][] = [];
  const gone: [BranchId, Closing][] = [];
  for (const id of ids) {
    const branch = all.find((one) => one.id === id);
    const closing = closingOf(all, branch ?? { id, newest: 0, manifest: null });
    if (closing === null || id === keeper) continue;
    (branch === undefined ? gone : kept).push([id, closing]);
  }
  gone.sort(([, a], [, b]) => a.atMs - b.atMs);
  return Object.fromEntries([...gone.slice(-PREDECESSORS_MAX), ...kept]);
}

/** Returns the cluster that writes a branch, if that is known. */
export function writerOf({ manifest }: BranchFacts): ClusterId | null {
  return manifest?.cluster ?? null;
}

/** Sorts branches by their beginnings. Those that cannot be read come after the root. */
export function oldestFirst<B extends BranchFacts>(branches: readonly B[]): B[] {
  const sinceMsOf = ({ id, manifest }: B): number =>
    manifest?.fork?.sinceMs ?? (id === ROOT ? 0 : 1);
  return branches.toSorted((a, b) => sinceMsOf(a) - sinceMsOf(b) || (a.id < b.id ? -1 : 1));
}

function closingsOf(all: readonly BranchFacts[], id: BranchId): Closing[] {
  return all.flatMap(({ manifest }) => manifest?.closed?.[id] ?? []);
}

/** Prefers an expired closing, then the one that has settled the branch first, then the first. */
function strongestOf(closings: readonly Closing[]): Closing | null {
  const rankOf = (closing: Closing): number =>
    closing.isExpired === true ? 0 : (closing.settledMs ?? Number.MAX_SAFE_INTEGER);
  const [first = null] = closings.toSorted((a, b) => rankOf(a) - rankOf(b) || a.atMs - b.atMs);
  return first;
}
