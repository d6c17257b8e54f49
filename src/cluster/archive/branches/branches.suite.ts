/** Branches that a test describes without a store. */

import { emptyManifest, type Manifest } from '../manifest.ts';
import type { BranchFacts, BranchId, Closing, Fork } from './records.ts';

/** Returns a readable branch with five log objects, which the cluster `cluster` has written. */
export function branchBy(
  cluster: string,
  id: BranchId,
  fields: Partial<Manifest> = {},
): BranchFacts {
  const manifest = { ...emptyManifest(), number: 5, cluster, ...fields };
  return { id, newest: manifest.number, manifest };
}

/** Returns a branch that cannot be read. */
export function damagedBranch(id: BranchId): BranchFacts {
  return { id, newest: 5, manifest: null };
}

/** Returns the fork of a restore. */
export function forkFrom(parent: BranchId | null, sinceMs: number): Fork {
  return { parent, reason: 'restore', sinceMs, cut: {}, added: {} };
}

/** Returns how the cluster `by` closes five log objects of `cluster`, without settling them. */
export function closingBy(by: string, cluster: string | null, fields?: Partial<Closing>): Closing {
  return { through: 5, cluster, by, atMs: 100, settledMs: null, ...fields };
}
