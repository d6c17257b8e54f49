/** What the manifest of a branch says about its beginning, and about the other branches. */

import type { ClusterId } from '../../../base/pure/ids.ts';

/** `ROOT`, or twelve hexadecimal digits. */
export type BranchId = string;

/** Where a branch begins. */
export interface Fork {
  /** The branch that served until `sinceMs`, or null if that is lost. */
  readonly parent: BranchId | null;
  readonly reason: 'restore' | 'recovery' | 'divergence';
  readonly sinceMs: number;
  /** Since when the cluster may have served other states than its predecessors have, by key. */
  readonly cut: Readonly<Record<string, number>>;
  /** The names that the cluster had, by each predecessor that had dropped or never seen them. */
  readonly added: Readonly<Record<BranchId, readonly string[]>>;
}

/** Says that a branch is not the present one, unless it has a log object after `through`. */
export interface Closing {
  readonly through: number;
  /** The writer of the closed branch, or null if the branch could not be read. */
  readonly cluster: ClusterId | null;
  readonly by: ClusterId;
  readonly atMs: number;
  /** Null while the branch may have writes that the operator has not given up. */
  readonly settledMs: number | null;
  /** Set if it is settled because a later branch has all its writes. */
  readonly isContained?: true;
  /** Set before the first object of the branch is deleted. Readers then pass over the branch. */
  readonly isExpired?: true;
}

/** What one branch says about the others. */
export type Closings = Readonly<Record<BranchId, Closing>>;
