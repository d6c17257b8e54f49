/** Plans a recovery with the right branch of an archive. */

import { must } from '../../base/pure/assert.ts';
import type { ClusterId } from '../../base/pure/ids.ts';
import type { Archive } from '../../cluster/archive/branches/archive.ts';
import { type BranchId, successorOf } from '../../cluster/archive/branches/records.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import type { Survivor } from '../../cluster/databases/survivor.ts';
import { branchesToCompare } from './compared-branch.ts';
import type { Planned, Planner } from './plan.ts';

/** What an archive means for a survivor. */
export interface ArchivePlan {
  readonly branch: BranchId;
  readonly reader: Reader;
  /** Null if the node does not know the writer of the branch. */
  readonly planned: Planned | null;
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
  const clusters = [own, survivor.survivedFor(null)?.cluster];
  let first: ArchivePlan | null = null;
  for (const branch of branchesToCompare(archive, found.notes, clusters)) {
    const reader = await archive.read({}, branch);
    const { cluster: writer } = reader.manifest;
    const isKnown = writer !== null && survivor.survivedFor(writer)?.cluster === writer;
    const isCompared = isKnown || (writer !== null && successor !== null);
    const planned = isCompared ? await planner.withArchive(reader, branch.id) : null;
    const plan = { branch: branch.id, reader, planned, successor };
    if (planned !== null && planned.newer.length > 0) return plan;
    first ??= plan;
  }
  return must(first, () => 'No branch was compared');
}
