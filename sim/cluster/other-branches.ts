/** Checks for an archive that has more than one past. */

import { checksum } from '../../src/base/disk/crc.ts';
import { MemoryDisk } from '../../src/base/disk/memory-disk.ts';
import { must } from '../../src/base/pure/assert.ts';
import { messageOf } from '../../src/base/pure/errors.ts';
import { folderOfBranch, urlOfBranch } from '../../src/cluster/archive/branches/folders.ts';
import { readBranches } from '../../src/cluster/archive/branches/read.ts';
import { type BranchId, ROOT } from '../../src/cluster/archive/branches/records.ts';
import { type Choice, chooseAll } from '../../src/cluster/archive/choose.ts';
import type { Reader } from '../../src/cluster/archive/reader.ts';
import { openArchive, rebuildFrom } from '../../src/cluster/archive/restore.ts';
import { LATEST } from '../../src/database/history/moment.ts';
import { PageFile } from '../../src/database/history/page-file.ts';
import { PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';
import { toPlain } from '../../src/sqlite/pages/first-page.ts';
import type { Bucket } from './bucket.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { idsOfFile } from './rows.ts';

/** A writer that was refused tries again within this time. */
const REPORTED_MS = 90_000;

/** A working archive has a change within this time. */
const UPLOADED_MS = 15_000;

/** Only a set-back or a clone gives a cluster two pasts, and only those may cost it its branch. */
export async function checkDivergences({ world, bucket }: Cluster): Promise<void> {
  if (bucket.branch === ROOT || world.wentBack.size > 0 || world.plan.clones !== undefined) return;
  const branches = await readBranches(bucket.access);
  const reasons = branches.flatMap(({ manifest }) => manifest?.fork?.reason ?? []);
  // A cluster also begins a branch if the store has lost its own, and has an earlier one.
  const hasSuccessor = 'recoveries' in world.counts || 'clusters restored' in world.counts;
  if (reasons.includes('divergence') && !(hasSuccessor && bucket.lost.size > 0))
    world.violate('archive', 'a cluster with one past has left its branch');
}

/** Describes the data of a branch. Another writer may only add keys and a notice there. */
export async function dataOfBranch(bucket: Bucket, branch: BranchId): Promise<string> {
  const folder = folderOfBranch(branch);
  const isData = (path: string): boolean =>
    path.startsWith(folder) && /^(base|blob|log|index)\//.test(path.slice(folder.length));
  const lines: string[] = [];
  for (const path of bucket.paths.filter(isData).sort()) {
    const bytes = must(await bucket.access.store.get(path), () => `The bucket lacks ${path}`);
    lines.push(`${path} ${checksum(bytes)}`);
  }
  return lines.join();
}

/** Waits until a machine has stored the loss `archive-branch`, with a text that matches. */
export async function expectBranchLoss(
  { world }: Cluster,
  machine: Machine,
  { branch, text }: { readonly branch: BranchId; readonly text: RegExp },
): Promise<void> {
  const silence = (): string | null => {
    const problems = machine.running?.node.problems.current() ?? [];
    const loss = problems.find((one) => one.kind === 'archive-branch' && one.subject === branch);
    if (loss?.id === undefined) return `${machine.id} has stored no loss for the branch ${branch}`;
    return text.test(loss.message) ? null : `${machine.id} reports: ${loss.message}`;
  };
  world.violate('archive', await world.eventually(REPORTED_MS, silence));
  world.count('other branches reported');
}

/** A restore that names no branch must refuse, and offer each of `branches`. */
export async function expectChoice(
  { world, bucket }: Cluster,
  branches: readonly BranchId[],
): Promise<void> {
  const told = await openArchive(bucket.access).then(() => 'it takes one', messageOf);
  if (!branches.every((id) => told.includes(`branch=${id}`)))
    world.violate('archive', `a restore must offer the branches ${branches.join()}, but ${told}`);
}

/** Waits until a restore of a branch gives a database these rows. Null stands for no database. */
export async function expectRowsInBranch(
  { world, bucket }: Cluster,
  branch: BranchId,
  { name, rows }: { readonly name: string; readonly rows: string | null },
): Promise<void> {
  const restore = async (): Promise<string | null> => {
    const { access } = bucket;
    const reader = await openArchive({ ...access, url: urlOfBranch(access, branch) });
    const choice = chooseAll(reader, LATEST).databases.get(name);
    return choice === undefined ? null : (await rowsOf(reader, choice)).join();
  };
  const difference = async (): Promise<string | null> => {
    const found = await restore().catch(messageOf);
    return found === rows ? null : `the branch ${branch} gives ${name} as ${found}, not ${rows}`;
  };
  world.violate('archive', await world.eventually(UPLOADED_MS, difference));
}

/** Rebuilds a state of the archive, and returns the ids of the rows that `append` has added. */
export async function rowsOf(reader: Reader, choice: Choice): Promise<readonly number[]> {
  using pages = new PageFile(new MemoryDisk(), '/pages');
  await rebuildFrom(reader, choice, pages);
  const bytes = new Uint8Array(pages.pageCount * PAGE_BYTES);
  for (let page = 1; page <= pages.pageCount; page++)
    pages.read(page, bytes, (page - 1) * PAGE_BYTES);
  if (bytes.length > 0) toPlain(bytes, false);
  return idsOfFile(bytes);
}
