/** Chooses the branch of an archive with which a surviving node is compared. */

import type { ClusterId } from '../../base/pure/ids.ts';
import type { Archive } from '../../cluster/archive/branches/archive.ts';
import type { Branch } from '../../cluster/archive/branches/read.ts';
import { openIn, ROOT, writerOf } from '../../cluster/archive/branches/records.ts';
import { keysIn, type Notes } from '../../cluster/catalog/archive-notes.ts';
import type { Comparison } from '../../cluster/databases/recovery-plan.ts';

/**
 * Returns the open branches that one of `clusters` has written, the node's own first. A recovery
 * takes the first that has something new. The others stay, and the new cluster reports them.
 *
 * @throws {QuorliteError} `configuration` if only the user can choose
 */
export function branchesToCompare(
  archive: Archive,
  notes: Notes,
  clusters: readonly (ClusterId | null | undefined)[],
): [Branch, ...Branch[]] {
  const noted = keysIn(notes)?.branch ?? ROOT;
  const isRelated = (branch: Branch): boolean =>
    branch.manifest !== null && clusters.includes(writerOf(branch));
  const related = archive.chosen === null ? openIn(archive.branches).filter(isRelated) : [];
  const own = related.find(({ id }) => id === noted) ?? related.at(-1) ?? archive.present;
  return [own, ...related.filter((branch) => branch !== own).reverse()];
}

/** Whether a comparison was made with that branch as of its log object `through`. */
export function isOfBranch(comparison: Comparison, branch: string, through: number): boolean {
  return comparison.through === through && (comparison.branch ?? ROOT) === branch;
}
