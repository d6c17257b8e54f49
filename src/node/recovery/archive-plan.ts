/** Plans a recovery with the right branch of an archive. */

import { must } from '../../base/pure/assert.ts';
import type { ClusterId } from '../../base/pure/ids.ts';
import type { Archive } from '../../cluster/archive/branches/archive.ts';
import { predecessorsIn } from '../../cluster/archive/branches/choice.ts';
import { type BranchId, successorOf } from '../../cluster/archive/branches/records.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import type { Notes } from '../../cluster/catalog/archive-notes.ts';
import type { Survived } from '../../cluster/catalog/survived.ts';
import type { Survivor } from '../../cluster/databases/survivor.ts';
import { branchesToCompare } from './compared-branch.ts';
import type { Planned, Planner } from './plan.ts';

/** What an archive means for a survivor. */
export interface ArchivePlan {
  readonly branch: BranchId;
  readonly reader: Reader;
  /** Null if the node does not know the writer of the branch. */
  readonly planned: Planned | null;
  /** See `isBeforeOwnBranch`. There is nothing to compare then. */
  readonly isBeforeOwn: boolean;
  /** The cluster that has replaced the node's, as far as the archive shows. */
  readonly successor: ClusterId | null;
}

/** @throws {QuorliteError} if the archive cannot be read, or the user must choose; `disk-full` */
export async function planWithArchive(
  survivor: Pick<Survivor, 'clusterOfData' | 'archiveWriter' | 'found' | 'survivedFor'>,
  planner: Pick<Planner, 'withArchive'>,
  archive: Archive,
): Promise<ArchivePlan> {
  const { clusterOfData: own, archiveWriter, found } = survivor;
  const mayYield = own !== null && archiveWriter === own;
  const successor = (mayYield ? successorOf(archive.branches, own)?.by : null) ?? null;
  const presumed = survivor.survivedFor(null);
  const clusters = [own, presumed?.cluster];
  let first: ArchivePlan | null = null;
  for (const branch of branchesToCompare(archive, found.notes, clusters)) {
    const reader = await archive.read({}, branch);
    const { cluster: writer } = reader.manifest;
    const isKnown = writer !== null && survivor.survivedFor(writer)?.cluster === writer;
    const isCompared = isKnown || (writer !== null && successor !== null);
    const planned = isCompared ? await planner.withArchive(reader, branch.id) : null;
    const isBeforeOwn = presumed !== null && isBeforeOwnBranch(found.notes, presumed, reader);
    const plan = { branch: branch.id, reader, planned, isBeforeOwn, successor };
    if (planned !== null && planned.newer.length > 0) return plan;
    first ??= plan;
  }
  return must(first, () => 'No branch was compared');
}

/**
 * Whether the archive has only a predecessor of a cluster that has never written it. The next
 * writer reports any writes of that predecessor which the cluster lacks.
 */
export function isBeforeOwnBranch(
  notes: Notes,
  { cluster, isPresumed }: Survived,
  { manifest: { cluster: writer } }: Reader,
): boolean {
  if (isPresumed !== true || writer === null || writer === cluster) return false;
  return predecessorsIn(notes).includes(writer);
}
