/** Finds what a cluster has served before its fork, and the earlier branches lack. */

import { must } from '../../../base/pure/assert.ts';
import type { ClusterId, GroupId } from '../../../base/pure/ids.ts';
import { isExternal } from '../../../base/system/failures.ts';
import { entriesOf } from '../../../database/history/block.ts';
import { decodeEntry } from '../../../database/state/entry.ts';
import { type Ancestry, ancestryOf, contains } from '../../../database/state/runs.ts';
import { metadataVolumeOf } from '../../../sqlite/request/database-settings.ts';
import type { DatabaseRecord } from '../../catalog/records.ts';
import { volumeOf } from '../../catalog/volume-rules.ts';
import type { Parts } from '../../control/parts.ts';
import type { ArchivedEnd } from '../ahead.ts';
import { openGroupsIn } from '../catalog-changes.ts';
import { ancestryInArchive, type Archived, groupOf, keyOf, type Manifest } from '../manifest.ts';
import { passesThroughDigest } from '../older/digests.ts';
import { knownPositionOf } from '../positions.ts';
import { ArchiveAhead, type Sources } from '../sources.ts';
import { type Branch, isReadable, type ReadableBranch } from './read.ts';
import type { BranchId, Fork } from './records.ts';

/** A cluster, and the states with which its branch begins. */
export interface Heir {
  readonly parts: Parts;
  readonly sources: Sources;
  readonly cluster: ClusterId;
  readonly inherited: ReadonlyMap<GroupId, Ancestry>;
}

/** What one predecessor lacks. The fields are as in `Fork`. */
interface Gaps {
  readonly cut: Fork['cut'];
  readonly added: readonly string[];
}

/**
 * `passed` has the parent, and then its predecessors beside which the cluster may have served. A
 * restored cluster has served nothing before. @throws {QuorliteError} if the store fails
 */
export async function gapsIn(
  passed: readonly Branch[],
  heir: Heir,
  reason: Fork['reason'],
): Promise<Pick<Fork, 'cut' | 'added'>> {
  const cut: Record<string, number> = {};
  const added: Record<BranchId, readonly string[]> = {};
  if (reason === 'restore') return { cut, added };
  const gapsOf = reason === 'recovery' ? gapsOfRecovery : gapsOfDivergence;
  for (const branch of passed.filter(isReadable)) {
    const gaps = await gapsOf(branch, heir);
    // Branches of one cluster have the same keys, and the earlier one has the earlier cut.
    Object.assign(cut, gaps.cut);
    if (gaps.added.length > 0) added[branch.id] = gaps.added;
  }
  return { cut, added };
}

/** A cluster that was set back has a gap also if it has served an earlier state. */
async function gapsOfDivergence({ manifest }: ReadableBranch, heir: Heir): Promise<Gaps> {
  // The cluster's own branch is lost, and with it all that has followed this one.
  const isEarlier = (manifest.cluster ?? heir.cluster) !== heir.cluster;
  const cut: Record<string, number> = {};
  for (const { group, key, archived } of openLogsIn(manifest, heir)) {
    const own = await ancestryIn(heir, group);
    const last = ancestryInArchive(archived);
    // A cluster without the group may have served another one under its name.
    const differs = own === null || !contains(last, own) || !contains(own, last);
    if (isEarlier || differs) cut[key] = manifest.timeMs;
  }
  return { cut, added: namesAddedTo(manifest, [...heir.parts.agent.catalog.databases.values()]) };
}

/** Only the groups that the survivor had have served before. */
async function gapsOfRecovery({ reader, manifest }: ReadableBranch, heir: Heir): Promise<Gaps> {
  const { databases, retired } = heir.parts.agent.catalog;
  const hasSurvived = ({ jumps }: DatabaseRecord): boolean => jumps.length > 0;
  const hasGoneOn = async (group: GroupId, log: ArchivedEnd): Promise<boolean> => {
    const own = await ancestryIn(heir, group);
    if (own === null) return false;
    const [jumpedFrom = Infinity] = recordOf(heir, group)?.jumps.at(-1) ?? [];
    const served = own.filter(([, last]) => last <= jumpedFrom);
    const last = ancestryInArchive(log.archived);
    if (contains(last, served)) return false;
    // Only entries that change no page follow a seal.
    const hasSeal = log.group === group && log.archived.ending === 'whole' && last.length > 0;
    if (hasSeal && contains(served, last)) return false;
    return !(await passesThroughDigest(reader, log, served));
  };
  // A recovery may take the branch of a successor, whose groups have other numbers.
  const survivors = [...databases.values(), ...retired.values()].filter(hasSurvived);
  const byName = Map.groupBy(survivors, ({ name }) => name);
  const byLineage = Map.groupBy(Object.entries(manifest.databases), ([, row]) => row.lineage);
  const hasNamesakeGoneOn = async ({
    archived: { name, lineage },
  }: ArchivedEnd): Promise<boolean> => {
    const own = byName.get(name)?.filter(({ id }) => heir.inherited.has(id)) ?? [];
    if (own.length === 0) return false;
    const newest = Math.max(...own.map(({ id }) => id));
    // The survivor may have missed a load or a restore, and have a state from before that.
    for (const [key, archived] of byLineage.get(lineage) ?? [])
      if (!(await hasGoneOn(newest, { group: groupOf(key), key, archived }))) return false;
    return true;
  };
  const cut: Record<string, number> = {};
  for (const log of openLogsIn(manifest, heir)) {
    const { group, key, archived } = log;
    const isUnknown = recordOf(heir, group) === undefined;
    if (isUnknown && (await hasNamesakeGoneOn(log))) cut[key] = manifest.timeMs;
    if (await hasGoneOn(group, log))
      cut[key] = (await nextWriteMsOf(heir.sources, group, archived)) ?? manifest.timeMs;
  }
  return { cut, added: namesAddedTo(manifest, [...databases.values()].filter(hasSurvived)) };
}

/** Returns the groups that may still get entries, also those without a base. */
function openLogsIn(manifest: Manifest, { cluster }: Heir): ArchivedEnd[] {
  const writer = manifest.cluster ?? cluster;
  return openGroupsIn(manifest, writer).map((group) => {
    const key = keyOf(writer, group);
    const archived = must(manifest.databases[key], () => `The manifest lacks ${key}`);
    return { group, key, archived };
  });
}

function recordOf({ parts }: Heir, group: GroupId): DatabaseRecord | undefined {
  const { databases, retired } = parts.agent.catalog;
  return databases.get(group) ?? retired.get(group);
}

async function ancestryIn({ parts, inherited }: Heir, group: GroupId): Promise<Ancestry | null> {
  const ancestry = inherited.get(group);
  if (ancestry !== undefined) return ancestry;
  const known = await knownPositionOf(parts, group);
  return known === null ? null : ancestryOf(known);
}

/** Returns the names of those databases and volumes that the manifest does not have as living. */
function namesAddedTo(manifest: Manifest, records: readonly DatabaseRecord[]): string[] {
  const living = Object.values(manifest.databases).filter(({ endedMs }) => endedMs === null);
  const names = new Set(living.map(({ name }) => name));
  const subjects = records.filter(
    ({ settings }) => volumeOf({ settings }) === metadataVolumeOf(settings),
  );
  return subjects.flatMap(({ name }) => (name === null || names.has(name) ? [] : name));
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
