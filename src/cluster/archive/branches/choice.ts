/** Says into which branch a cluster may write. Nothing here does I/O. */

import type { ClusterId } from '../../../base/pure/ids.ts';
import type { Notes } from '../../catalog/archive-notes.ts';
import {
  type BranchFacts,
  type BranchId,
  closingOf,
  mergedClosings,
  oldestFirst,
  openIn,
  ROOT,
  writerOf,
} from './records.ts';

/** A cluster that wants to write an archive. */
export interface Claimant {
  readonly cluster: ClusterId;
  /** The branch of this place that it has last written, as far as its catalog knows. */
  readonly noted: BranchId | null;
  readonly notes: Notes;
}

/** `own` holds only if the cluster contains that branch. A `foreign` archive is refused. */
export type BranchChoice =
  | { readonly kind: 'own'; readonly id: BranchId }
  | { readonly kind: 'new' }
  | { readonly kind: 'foreign' };

/** `all` has the branches with a log. */
export function chooseBranch(all: readonly BranchFacts[], claimant: Claimant): BranchChoice {
  const { cluster, noted, notes } = claimant;
  if (all.length === 0) return { kind: 'own', id: ROOT };
  // Damage may hide the writer of the noted branch. Beside others, that has also lost its fork.
  const mayBeOwn = ({ id }: BranchFacts): boolean => id === noted && all.length === 1;
  const isOwn = (branch: BranchFacts): boolean =>
    writerOf(branch) === cluster || (writerOf(branch) === null && mayBeOwn(branch));
  const open = openIn(all).filter(isOwn);
  const candidates = open.length > 0 ? open : oldestFirst(all.filter(isOwn));
  const own = candidates.find(({ id }) => id === noted) ?? candidates.at(-1);
  // A further object would not open a branch that has lost some of those that were closed.
  if (own !== undefined && own.newest >= (closingOf(all, own)?.through ?? 0))
    return { kind: 'own', id: own.id };
  const closed = Object.values(mergedClosings(all, null));
  const writers = [...all.map(writerOf), ...closed.map((closing) => closing.cluster)];
  const family = [cluster, ...predecessorsIn(notes)];
  return { kind: family.some((one) => writers.includes(one)) ? 'new' : 'foreign' };
}

/** Returns the clusters whose archive a cluster may continue. A separated clone has none. */
export function predecessorsIn({ cluster, writer, predecessors }: Notes): ClusterId[] {
  if (cluster === undefined) return [];
  const all = [...(predecessors?.split(',') ?? []), writer ?? '', cluster];
  return [...new Set(all.filter((one) => one !== ''))];
}
