/** Finds the branch that a new writer continues, or prepares one that it begins. */

import { must } from '../../../base/pure/assert.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { ClusterId } from '../../../base/pure/ids.ts';
import { notedStart, type Notes } from '../../catalog/archive-notes.ts';
import { type Parts, STEP_MS } from '../../control/parts.ts';
import { Claim, copyIn, currentNotes } from '../claim.ts';
import type { Access } from '../encrypted-store.ts';
import { readForWriter, type RepairableArchive } from '../head-repairs.ts';
import { idOf } from '../keys.ts';
import type { TakeoverWait } from '../older/takeover-wait.ts';
import { Outdated } from '../outdated.ts';
import { checkNoOwnRemains } from '../remains.ts';
import type { Sources } from '../sources.ts';
import { throwWithRemedy } from '../store-errors.ts';
import { chooseBranch, type Claimant } from './choice.ts';
import { accessToBranch, announceBranch, drawBranchId } from './folders.ts';
import { type ForkPlan, planFork, reasonOf } from './fork.ts';
import { guardRoot } from './others.ts';
import {
  type Branch,
  branchOf,
  isBegun,
  readBranches,
  readerOf,
  unreadableBranch,
} from './read.ts';
import {
  type BranchId,
  type Closing,
  isExpired,
  mergedClosings,
  oldestFirst,
  openIn,
  ROOT,
  successorOf,
  writerOf,
} from './records.ts';
import { takenBy } from './taken.ts';

/** Options of `findDestination`. */
export interface DestinationOptions extends Access {
  readonly cluster: ClusterId;
  readonly sources: Sources;
  /** Whether this node has led the catalog without a break since the call. */
  readonly isLeading: () => boolean;
  readonly onLoss: (reason: string) => void;
  readonly takeover: TakeoverWait;
  /** Called as soon as it is certain that the cluster needs a new branch. */
  readonly onFork: () => void;
  /** Stops the node unless its cluster has outlived the successor's start. Says whether it has. */
  readonly outlives: (successor: Pick<Closing, 'by' | 'atMs'>) => Promise<boolean>;
  /**
   * Says whether the cluster contains its branch, and rejects if that is merely ahead. `isKnown`
   * says that the branch has the keys with which the cluster last wrote.
   */
  readonly compare: (
    found: RepairableArchive,
    notes: Notes,
    isKnown: boolean,
  ) => Promise<'contained' | 'diverged'>;
}

/** Where a writer goes on. */
export interface Destination {
  readonly id: BranchId;
  readonly found: RepairableArchive;
  readonly claim: Claim;
  readonly branches: readonly Branch[];
  /** Set if the branch is a new one. */
  readonly plan: ForkPlan | null;
}

/** The archive, with one branch as a writer reads it. `found` is null if that has failed. */
interface Reading {
  readonly branches: readonly Branch[];
  readonly found: RepairableArchive | null;
  /** When the reading has begun, on the monotonic clock. */
  readonly readAt: number;
}

/** @throws {QuorliteError} `wrong-cluster` if the cluster may not write the archive */
export async function findDestination(
  parts: Parts,
  options: DestinationOptions,
  expected: BranchId | null = null,
): Promise<Destination> {
  const { cluster, onLoss } = options;
  const copy = copyIn(await currentNotes(parts), options);
  const noted = copy === null ? null : (copy.branch ?? ROOT);
  const id = expected ?? noted ?? ROOT;
  const reading = await readAsWriter(parts, options, { id, copy: id === noted ? copy : null });
  const { branches, found } = reading;
  // In this order, so that the catalog has all that an earlier writer has put into the archive.
  const claim = new Claim(parts, await currentNotes(parts), options.isLeading);
  const claimant = { cluster, noted, notes: claim.notes };
  const all = branches.filter(isBegun);
  const successor = successorOf(all, cluster);
  if (successor !== null && !(await options.outlives(successor))) throw foreign(successor.by);
  const choice = chooseBranch(all, claimant);
  if (choice.kind === 'foreign') throw refusalOf(all);
  const isDeleted = isExpired(all, { id, newest: 0, manifest: null });
  if (id === noted && copy !== null && found?.old === null && !isDeleted)
    onLoss(`the object ${copy.name} is missing`);
  if (choice.kind === 'new') return await beginBranch(parts, options, { reading, claim, claimant });
  if (choice.id !== id) return await findDestination(parts, options, choice.id);
  const own = must(
    branches.find((one) => one.id === id),
    () => `${id} was not read`,
  );
  const { old, reader } = found ?? { old: null, reader: readerOf(own) };
  const isKnown = copy !== null && idOf(copy.name, copy.text) === old?.id;
  if (reader.damage !== null && reader.manifest.cluster === null && !isKnown)
    throw refusalOf([own]);
  // Keys without a log may be all that has arrived of another archive, or all that is listed.
  if (old !== null && !isKnown && reader.newest === 0) await checkNoOwnRemains(reader.store);
  const read = must(found, () => `${id} has a reader, and was not found`);
  const order = await options.compare(read, claim.notes, isKnown);
  if (order === 'contained') return { id, found: read, claim, branches, plan: null };
  return await beginBranch(parts, options, { reading, claim, claimant });
}

async function readAsWriter(
  { clock }: Parts,
  access: Access,
  { id, copy }: { readonly id: BranchId; readonly copy: Parameters<typeof readForWriter>[1] },
): Promise<Reading> {
  const readAt = clock.now();
  let found: RepairableArchive | null = null;
  let first: Branch;
  try {
    found = await readForWriter(accessToBranch(access, id), copy).catch(throwWithRemedy);
    first = branchOf(id, found.reader);
  } catch (error) {
    first = await unreadableBranch(access, id, error);
  }
  const branches = await readBranches(access, (one) => (one === id ? first : null));
  // The store may have lost the object that announces the branch.
  if (!branches.some((one) => one.id === id)) branches.push(first);
  return { branches, found, readAt };
}

async function beginBranch(
  parts: Parts,
  options: DestinationOptions,
  { reading, claim, claimant }: { reading: Reading; claim: Claim; claimant: Claimant },
): Promise<Destination> {
  const { branches, readAt } = reading;
  const { store, takeover } = options;
  const all = branches.filter(isBegun);
  const reason = reasonOf(all, claimant);
  options.onFork();
  if ((claim.notes.restore ?? 'done') !== 'done') {
    const text = 'this cluster has only a part of it. Finish the restore with --restore-from';
    throw new QuorliteError('wrong-cluster', text);
  }
  const taken = reason === 'restore' ? takenBy(all, claim.notes) : null;
  const isRoot = taken !== null && taken.branch.id === ROOT;
  const root = isRoot
    ? { store, reader: taken.branch.reader, readAt, restoredThrough: taken.through }
    : null;
  if (!(await takeover.isOver(parts, root))) {
    if (options.isLeading() && !parts.scope.isStopped) return await findDestination(parts, options);
    throw new Outdated('moved', 'this node no longer leads');
  }
  // A deposed writer must choose the same id, so that only one of the two can begin the branch.
  const { next } = claim.notes;
  const usedIds = [...all.map((one) => one.id), ...Object.keys(mergedClosings(all, null))];
  const isFree = next !== undefined && !usedIds.includes(next);
  const id = isFree ? next : drawBranchId(parts.random);
  const needsStart = (reason === 'divergence' && !isFree) || claim.notes.since === undefined;
  if (needsStart) await parts.table.change(notedStart(parts.clock.calendar()), STEP_MS);
  await claim.note({ next: id });
  const notes = await currentNotes(parts);
  const plan = await planFork({ ...claimant, notes, parts, sources: options.sources, id, all });
  await guardRoot(
    options,
    must(branches[0], () => 'An archive has no root'),
  );
  await announceBranch(store, id);
  const found = await readForWriter(accessToBranch(options, id), null);
  if (isBegun(branchOf(id, found.reader))) throw Outdated.by(`the branch ${id}`);
  return { id, found, claim, branches, plan };
}

/** Says why a cluster may write none of the branches. */
function refusalOf(all: readonly Branch[]): QuorliteError {
  const last = must(openIn(all).at(-1) ?? oldestFirst(all).at(-1), () => 'No branch is foreign');
  // With the right key, a branch that cannot be read may turn out to be the cluster's.
  for (const branch of all) readerOf(branch);
  const { damage } = readerOf(last);
  if (damage !== null) return new QuorliteError('corrupt', `${damage}. Use a new URL`);
  return foreign(String(writerOf(last)));
}

function foreign(cluster: ClusterId): QuorliteError {
  const text =
    `it belongs to the cluster ${cluster}. If that has replaced this one, stop these nodes. ` +
    'If it is lost, restore it with --restore-from in new data directories, and keep the ' +
    'present ones. Otherwise, give this cluster a URL of its own';
  return new QuorliteError('wrong-cluster', text);
}
