/** Works out what the first log object of a new branch says. */

import { must } from '../../../base/pure/assert.ts';
import type { ClusterId, GroupId } from '../../../base/pure/ids.ts';
import { isExternal, nullIf } from '../../../base/system/failures.ts';
import { entriesOf } from '../../../database/history/block.ts';
import { decodeEntry } from '../../../database/state/entry.ts';
import { type Ancestry, ancestryOf, contains } from '../../../database/state/runs.ts';
import { metadataVolumeOf } from '../../../sqlite/request/database-settings.ts';
import { type Notes, type Start, startIn } from '../../catalog/archive-notes.ts';
import type { DatabaseRecord } from '../../catalog/records.ts';
import { survivedIn } from '../../catalog/survived.ts';
import { volumeOf } from '../../catalog/volume-rules.ts';
import type { Parts } from '../../control/parts.ts';
import { ASKING_MAX, compareCatalog, compareLogs, openEndsIn } from '../ahead.ts';
import { openGroupsIn } from '../catalog-changes.ts';
import { localLogOf } from '../local-log.ts';
import { ancestryInArchive, type Archived, keyOf, lastWritten } from '../manifest.ts';
import { laterCatalogOf } from '../newer.ts';
import { ahead } from '../objects.ts';
import { passesThroughDigest } from '../older/digests.ts';
import { knownPositionOf } from '../positions.ts';
import { ArchiveAhead, type Sources } from '../sources.ts';
import { subjectsWithoutBase } from './borrow.ts';
import { type Claimant, predecessorsIn } from './choice.ts';
import { KnownStates, writesOnlyIn } from './exclusive.ts';
import { type Branch, isReadable, type ReadableBranch } from './read.ts';
import {
  type BranchId,
  type Closing,
  type Closings,
  type Fork,
  mergedClosings,
  oldestFirst,
  openIn,
  ROOT,
  writerOf,
} from './records.ts';

/** What the first log object of a branch needs. */
export interface ForkPlan {
  readonly fork: Fork;
  readonly closed: Closings;
  readonly start: Start;
  readonly inherited: ReadonlyMap<GroupId, Ancestry>;
}

/** A cluster that begins a branch. Its notes must have its start. */
export interface ForkingCluster extends Claimant {
  readonly parts: Parts;
  readonly sources: Sources;
  readonly id: BranchId;
  /** The branches with a log. */
  readonly all: readonly Branch[];
}

/** The branch that an operator has restored or recovered from, as far as it was read then. */
interface Taken {
  readonly branch: ReadableBranch;
  readonly through: number;
  /** Whether the cluster has got all that a restore of it gives. */
  readonly isWhole: boolean;
  /** Whether it has asked for the last state. */
  readonly isLatest: boolean;
}

/** Says why a cluster cannot go on in an existing branch. */
export function reasonOf(all: readonly Branch[], { cluster, notes }: Claimant): Fork['reason'] {
  const hasWritten = notes.cluster === cluster || all.some((one) => writerOf(one) === cluster);
  if (hasWritten) return 'divergence';
  return (notes.number ?? '') === '' ? 'recovery' : 'restore';
}

/** Returns null if the cluster has taken no branch, or that is not in this place. */
export function takenBy(all: readonly Branch[], notes: Notes): Taken | null {
  const survived = survivedIn(notes);
  const isRestored = (notes.number ?? '') !== '';
  const id = (isRestored ? notes.source : survived?.branch) ?? ROOT;
  const through = isRestored ? Number(notes.number) : (survived?.takenThrough ?? null);
  const branch = all.filter(isReadable).find((one) => one.id === id);
  if (branch === undefined || through === null || writerOf(branch) !== notes.cluster) return null;
  const isWhole = isRestored ? notes.whole === 'true' : survived?.hasTakenAll === true;
  const isLatest = !isRestored || Number(notes.at ?? Infinity) === Infinity;
  return { branch, through, isWhole, isLatest };
}

/** @throws {QuorliteError} if the store or the catalog fails */
export async function planFork(forking: ForkingCluster): Promise<ForkPlan> {
  const { all, notes, id } = forking;
  const start = must(startIn(notes), () => 'A cluster that begins a branch has no start');
  const reason = reasonOf(all, forking);
  const taken = reason === 'divergence' ? null : takenBy(all, notes);
  const parent = parentOf(forking, taken);
  const inherited = await ancestriesOf(forking, reason);
  const isOfSameGroups = parent !== null && reason !== 'restore' && isReadable(parent);
  const gaps = isOfSameGroups ? await gapsIn(parent, forking, { inherited, reason }) : NO_GAPS;
  const sinceMs = Math.min(Number(notes.forked ?? Infinity), start.sinceMs);
  const fork = { parent: parent?.id ?? null, reason, sinceMs, ...gaps };
  const states = new KnownStates(inherited.values());
  const own = reason === 'divergence' ? {} : await closingsBy(forking, taken, states);
  return { fork, closed: { ...mergedClosings(all, id), ...own }, start, inherited };
}

const NO_GAPS: Pick<Fork, 'cut' | 'added'> = { cut: {}, added: [] };

/** Returns the branch that has served last: the cluster's own, or a later one that it has taken. */
function parentOf(
  { all, noted, notes, cluster }: ForkingCluster,
  taken: Taken | null,
): Branch | null {
  const lastOf = (writer: ClusterId | undefined): Branch | undefined => {
    const written = oldestFirst(all.filter((one) => writerOf(one) === writer));
    return written.find(({ id }) => id === noted) ?? written.at(-1);
  };
  const writers = [cluster, notes.writer, ...predecessorsIn(notes).toReversed()];
  const own = writers.map(lastOf).find((branch) => branch !== undefined);
  const candidates = [own, taken?.branch].filter((branch) => branch !== undefined);
  return oldestFirst(candidates).at(-1) ?? null;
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

/** Finds what the cluster has served before the fork, and the parent lacks. */
async function gapsIn(
  { reader, manifest }: ReadableBranch,
  { parts, sources, cluster }: ForkingCluster,
  { inherited, reason }: { inherited: ForkPlan['inherited']; reason: Fork['reason'] },
): Promise<Pick<Fork, 'cut' | 'added'>> {
  const { databases, retired } = parts.agent.catalog;
  const writer = manifest.cluster ?? cluster;
  // The cluster's own branch is lost, and with it all that has followed this one.
  const isEarlier = reason === 'divergence' && writer !== cluster;
  const hasGoneOn = async (group: GroupId, key: string, archived: Archived): Promise<boolean> => {
    const record = databases.get(group) ?? retired.get(group);
    const known = inherited.has(group) ? null : await knownPositionOf(parts, group);
    const own = inherited.get(group) ?? (known === null ? null : ancestryOf(known));
    if (own === null) return reason === 'divergence' && record !== undefined;
    const [jumpedFrom = Infinity] = (reason === 'recovery' && record?.jumps.at(-1)) || [];
    const served = own.filter(([, last]) => last <= jumpedFrom);
    const last = ancestryInArchive(archived);
    // A cluster that was set back has served an earlier state than the parent's.
    if (reason === 'divergence') return !contains(last, served) || !contains(served, last);
    if (contains(last, served)) return false;
    return !(await passesThroughDigest(reader, { key, archived }, served));
  };
  // A recovery may take the branch of a successor, whose groups have other numbers.
  const survivors = [...databases.values(), ...retired.values()].filter(
    ({ jumps }) => reason === 'recovery' && jumps.length > 0,
  );
  const byName = Map.groupBy(survivors, ({ name }) => name);
  const hasNamesakeGoneOn = async (key: string, archived: Archived): Promise<boolean> => {
    const own = byName.get(archived.name)?.filter(({ id }) => inherited.has(id)) ?? [];
    const newest = Math.max(...own.map(({ id }) => id));
    return own.length > 0 && (await hasGoneOn(newest, key, archived));
  };
  const cut: Record<string, number> = {};
  for (const group of openGroupsIn(manifest, writer)) {
    const key = keyOf(writer, group);
    const archived = must(manifest.databases[key], () => `The manifest lacks ${key}`);
    const isUnknown = !databases.has(group) && !retired.has(group);
    if (isUnknown && (await hasNamesakeGoneOn(key, archived))) cut[key] = manifest.timeMs;
    if (!isEarlier && !(await hasGoneOn(group, key, archived))) continue;
    const nextMs = reason === 'recovery' ? await nextWriteMsOf(sources, group, archived) : null;
    cut[key] = nextMs ?? manifest.timeMs;
  }
  const living = Object.values(manifest.databases).filter(({ endedMs }) => endedMs === null);
  const names = new Set(living.map(({ name }) => name));
  const isAdded = ({ name, settings, jumps }: DatabaseRecord): boolean =>
    (reason === 'divergence' || jumps.length > 0) &&
    volumeOf({ settings }) === metadataVolumeOf(settings) &&
    !names.has(name ?? '');
  return { cut, added: [...databases.values()].filter(isAdded).flatMap(({ name }) => name ?? []) };
}

/**
 * Returns the time of the first entry that the archive lacks, or 0 if no history shows that. It is
 * null if the cluster has gone another way, and so has not served beside the archive's writer.
 */
async function nextWriteMsOf(
  sources: Sources,
  group: GroupId,
  { spans }: Archived,
): Promise<number | null> {
  const end = spans.at(-1)?.end;
  if (end === undefined) return 0;
  try {
    const [block] = (await sources.entries(group, end)).blocks;
    const next = block && entriesOf(block).find(({ index }) => index > end.index);
    const entry = next === undefined ? null : decodeEntry(next.data);
    return entry === null || entry === 'newer' ? 0 : entry.clockMs;
  } catch (error) {
    if (error instanceof ArchiveAhead) return null;
    if (isExternal(error)) return 0;
    throw error;
  }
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
    else if (await isContained(branch, forking)) close(branch, true);
    else if (isGivenUp) close(branch, false);
  }
  return closings;
}

/** A whole restore may leave out a volume's last entries, which belong to no complete moment. */
function isKept({ branch, isWhole, isLatest }: Taken, states: KnownStates): boolean {
  // The last state of a database without a base lies in a branch that this one has settled.
  if (!isLatest && subjectsWithoutBase(branch.manifest).length > 0) return false;
  const isKnown = (state: Ancestry): boolean =>
    isWhole ? states.continue(state) : states.contain(state);
  return branch.reader.damage === null && writesOnlyIn(branch.manifest, isKnown).length === 0;
}

/** Only a recovered cluster has the groups of its predecessors. */
async function isContained(branch: Branch, forking: ForkingCluster): Promise<boolean> {
  const { parts, sources, notes, all } = forking;
  const cluster = writerOf(branch);
  if (cluster === null || !predecessorsIn(notes).includes(cluster)) return false;
  if (!isReadable(branch) || branch.reader.damage !== null) return false;
  if (reasonOf(all, forking) !== 'recovery') return false;
  const { reader, manifest } = branch;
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
