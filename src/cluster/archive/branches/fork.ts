/** Works out what the first log object of a new branch says. */

import { must } from '../../../base/pure/assert.ts';
import type { ClusterId, GroupId } from '../../../base/pure/ids.ts';
import { isExternal, nullIf } from '../../../base/system/failures.ts';
import { type Ancestry, ancestryOf } from '../../../database/state/runs.ts';
import { type Start, startIn } from '../../catalog/archive-notes.ts';
import { ALL_ENDS, endsIn } from '../../catalog/log-ends.ts';
import type { DatabaseRecord } from '../../catalog/records.ts';
import { survivedIn } from '../../catalog/survived.ts';
import type { Parts } from '../../control/parts.ts';
import { ASKING_MAX, compareCatalog, compareLogs, openEndsIn } from '../ahead.ts';
import { localLogOf } from '../local-log.ts';
import { lastWritten } from '../manifest.ts';
import { laterCatalogOf } from '../newer.ts';
import { ahead } from '../objects.ts';
import { knownPositionOf } from '../positions.ts';
import { ArchiveAhead, type Sources } from '../sources.ts';
import { type Claimant, predecessorsIn } from './choice.ts';
import { KnownStates } from './exclusive.ts';
import { gapsIn } from './gaps.ts';
import { type Branch, isReadable } from './read.ts';
import {
  type BranchId,
  type Closing,
  type Closings,
  type Fork,
  isExpired,
  lineOf,
  mergedClosings,
  oldestFirst,
  openIn,
  writerOf,
} from './records.ts';
import { containsBorrowed, isKept, type Taken, takenBy } from './taken.ts';

/** What the first log object of a branch needs. */
export interface ForkPlan {
  readonly fork: Fork;
  readonly closed: Closings;
  readonly start: Start;
  readonly inherited: ReadonlyMap<GroupId, Ancestry>;
  /** The branches that it follows or closes. A notice would outlast one that is being deleted. */
  readonly noticed: readonly Branch[];
}

/** A cluster that begins a branch. Its notes must have its start. */
export interface ForkingCluster extends Claimant {
  readonly parts: Parts;
  readonly sources: Sources;
  readonly id: BranchId;
  /** The branches with a log. */
  readonly all: readonly Branch[];
}

/** Says why a cluster cannot go on in an existing branch. */
export function reasonOf(all: readonly Branch[], { cluster, notes }: Claimant): Fork['reason'] {
  const hasWritten = notes.cluster === cluster || all.some((one) => writerOf(one) === cluster);
  if (hasWritten) return 'divergence';
  return (notes.number ?? '') === '' ? 'recovery' : 'restore';
}

/** @throws {QuorliteError} if the store or the catalog fails */
export async function planFork(forking: ForkingCluster): Promise<ForkPlan> {
  const { all, notes, id } = forking;
  const start = must(startIn(notes), () => 'A cluster that begins a branch has no start');
  const reason = reasonOf(all, forking);
  const taken = reason === 'divergence' ? null : takenBy(all, notes);
  const passed = passedBranches(forking, taken);
  const [parent = null] = passed;
  const inherited = await ancestriesOf(forking, reason);
  const gaps = await gapsIn(passed, { ...forking, inherited }, reason);
  const sinceMs = Math.min(Number(notes.forked ?? Infinity), start.sinceMs);
  const fork = { parent: parent?.id ?? null, reason, sinceMs, ...gaps };
  // Of an erased database, only the end of its log shows what the cluster has had.
  const ends = endsIn(await forking.parts.table.select(ALL_ENDS)).values();
  const states = new KnownStates([...inherited.values(), ...ends.map(ancestryOf)]);
  const own = reason === 'divergence' ? {} : await closingsBy(forking, taken, states);
  const noticed = all.filter((one) => (one === parent || one.id in own) && !isExpired(all, one));
  return { fork, closed: { ...mergedClosings(all, id), ...own }, start, inherited, noticed };
}

/**
 * Returns the branch that has served last: the cluster's own, or a later one that it has taken. Its
 * predecessors follow, except those that had ended before the cluster's own branch began.
 */
function passedBranches(
  { all, noted, notes, cluster }: ForkingCluster,
  taken: Taken | null,
): Branch[] {
  const lastOf = (writer: ClusterId | undefined): Branch | undefined => {
    const written = oldestFirst(all.filter((one) => writerOf(one) === writer));
    return written.find(({ id }) => id === noted) ?? lastServing(written, taken);
  };
  const writers = [cluster, notes.writer, ...predecessorsIn(notes).toReversed()];
  const own = writers.map(lastOf).find((branch) => branch !== undefined);
  const candidates = [own, taken?.branch].filter((branch) => branch !== undefined);
  const parent = oldestFirst(candidates).at(-1);
  if (parent === undefined) return [];
  // If the cluster's own branch is deleted, `own` may be that of a successor which it has taken.
  const isWritten = own !== undefined && [cluster, notes.writer].includes(writerOf(own) ?? '');
  const ended = isWritten ? lineOf(all, own).slice(1) : [];
  return lineOf(all, parent).filter((branch) => branch === parent || !ended.includes(branch));
}

/**
 * Returns the newest of one cluster's branches, unless the taken one has gone on beside its line.
 * The two are then those of a clone and its original, and the operator has chosen between them.
 */
function lastServing(written: readonly Branch[], taken: Taken | null): Branch | undefined {
  const newest = written.at(-1);
  if (newest === undefined || taken === null || !written.includes(taken.branch)) return newest;
  const shared = lineOf(written, taken.branch);
  const parting = lineOf(written, newest).findLast((branch) => !shared.includes(branch));
  const sinceMs = parting?.manifest?.fork?.sinceMs ?? 0;
  return taken.branch.manifest.timeMs > sinceMs ? taken.branch : newest;
}

/** A group that does not answer is left out, or has the state that this node has saved. */
async function ancestriesOf(
  { parts, sources }: ForkingCluster,
  reason: Fork['reason'],
): Promise<Map<GroupId, Ancestry>> {
  const { databases, retired } = parts.agent.catalog;
  const ancestries = new Map<GroupId, Ancestry>();
  const find = async (record: DatabaseRecord): Promise<void> => {
    const { id: group, endedMs, begins, jumps } = record;
    const known = await knownPositionOf(parts, group);
    const local = localLogOf(parts, group);
    const lastIndex = local.kind === 'asleep' ? local.lastIndex : Infinity;
    const needed = reason === 'divergence' ? lastIndex : (jumps.at(-1)?.[1] ?? begins);
    const isEnough = endedMs !== null || (known !== null && known.index >= needed);
    const asked = isEnough ? null : await sources.position(group, null).catch(nullIf(isExternal));
    const position = asked ?? known;
    if (position !== null) ancestries.set(group, ancestryOf(position));
  };
  const named = [...databases.values(), ...retired.values()].filter(({ name }) => name !== null);
  for await (const _ of ahead(named, find, ASKING_MAX));
  return ancestries;
}

/** Closes what the operator has chosen against, and what a recovered cluster contains. */
async function closingsBy(
  forking: ForkingCluster,
  taken: Taken | null,
  states: KnownStates,
): Promise<Closings> {
  const { all, notes, parts, cluster } = forking;
  const atMs = Math.floor(parts.clock.calendar());
  const isGivenUp = survivedIn(notes)?.archive === 'given up';
  const { sinceMs } = must(startIn(notes), () => 'A cluster that closes branches has no start');
  const givenUpMs = survivedIn(notes)?.givenUpMs ?? sinceMs;
  // The operator cannot have given up the branch of a cluster that has begun after the command.
  const isLater = (branch: Branch): boolean =>
    (branch.manifest?.fork?.sinceMs ?? 0) > givenUpMs &&
    !predecessorsIn(notes).includes(writerOf(branch) ?? '');
  const closings: Record<BranchId, Closing> = {};
  const close = (branch: Branch, isSettled: boolean, through = branch.newest): void => {
    const fate = isSettled
      ? ({ settledMs: atMs, isContained: true } as const)
      : { settledMs: null };
    closings[branch.id] = { through, cluster: writerOf(branch), by: cluster, atMs, ...fate };
  };
  for (const branch of openIn(all)) {
    const isTaken = branch === taken?.branch && lastWritten(taken.branch.manifest) <= taken.through;
    if (isTaken) close(branch, isKept(taken, states), Math.max(branch.newest, taken.through));
    else if (await isContained(branch, forking, states)) close(branch, true);
    else if (isGivenUp && !isLater(branch)) close(branch, false);
  }
  return closings;
}

/** Only a recovered cluster has the groups of its predecessors. */
async function isContained(
  branch: Branch,
  forking: ForkingCluster,
  states: KnownStates,
): Promise<boolean> {
  const { parts, sources, notes, all } = forking;
  const cluster = writerOf(branch);
  if (cluster === null || !predecessorsIn(notes).includes(cluster)) return false;
  if (!isReadable(branch) || branch.reader.damage !== null) return false;
  if (reasonOf(all, forking) !== 'recovery') return false;
  const { reader, manifest } = branch;
  if (!containsBorrowed(manifest, states)) return false;
  const found = { catalog: parts.agent.catalog, notes };
  const survived = survivedIn(notes);
  if (survived !== null && laterCatalogOf(manifest, survived, found) !== 'node') return false;
  const logs = { parts, sources, reader, cluster };
  const ends = openEndsIn(logs);
  let contained = 0;
  try {
    compareCatalog(manifest, found);
    await compareLogs(logs, ends, () => contained++);
  } catch (error) {
    if (error instanceof ArchiveAhead) return false;
    throw error;
  }
  return contained === ends.length;
}
