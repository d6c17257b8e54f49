/** Finds out whether a branch has something that a cluster lacks, and the reverse. */

import { must } from '../../base/pure/assert.ts';
import { hasCode } from '../../base/pure/errors.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import { isExternal, nullIf } from '../../base/system/failures.ts';
import { Pace } from '../../database/history/pace.ts';
import {
  type Ancestry,
  ancestryOf,
  ancestryUpTo,
  contains,
  EARLIER_RUNS_MAX,
} from '../../database/state/runs.ts';
import type { Parts } from '../control/parts.ts';
import type { SurvivingCatalog } from '../databases/surviving-data.ts';
import { openGroupsIn } from './catalog-changes.ts';
import { catalogOrderOf } from './catalog-order.ts';
import { localLogOf } from './local-log.ts';
import { ancestryInArchive, groupOf, keyOf, lastSpanOf, type Manifest } from './manifest.ts';
import { ahead } from './objects.ts';
import { isInHistory } from './older/digest-proof.ts';
import type { ArchivedLog } from './older/digests.ts';
import { knownPositionOf } from './positions.ts';
import type { Reader } from './reader.ts';
import { ArchiveAhead, type Sources } from './sources.ts';

/** How many logs are compared at the same time. */
export const ASKING_MAX = 16;

/** The logs of a cluster, and a branch whose groups have the same numbers. */
export interface ComparedLogs {
  readonly parts: Parts;
  readonly sources: Sources;
  readonly reader: Reader;
  /** The writer of the branch. */
  readonly cluster: ClusterId;
}

/** A group of which the archive has a state, and may still get entries. */
export interface ArchivedEnd extends ArchivedLog {
  readonly group: GroupId;
}

/**
 * `found` must be newer than the manifest.
 *
 * @throws {ArchiveAhead} if the archive has databases or facts that the catalog never had
 */
export function compareCatalog(manifest: Manifest, found: SurvivingCatalog): void {
  const { cluster, databases } = manifest;
  const isUnknown = (key: string): boolean =>
    groupOf(key) > found.catalog.newestId && key === keyOf(cluster ?? '', groupOf(key));
  if (Object.keys(databases).some(isUnknown)) throw new ArchiveAhead('databases', null);
  const order = catalogOrderOf(manifest, found);
  if (order === 'archive' || order === 'two pasts')
    throw new ArchiveAhead('changes of users, databases or settings', null);
}

/**
 * Returns the ends of the groups that may still get entries. Those that the catalog lacks come
 * first, because the writer would end them, and no group without a majority may keep them waiting.
 */
export function openEndsIn({ parts, reader: { manifest }, cluster }: ComparedLogs): ArchivedEnd[] {
  const { databases } = parts.agent.catalog;
  const groups = openGroupsIn(manifest, cluster);
  groups.sort((a, b) => Number(databases.has(a)) - Number(databases.has(b)));
  return groups.flatMap((group) => {
    const key = keyOf(cluster, group);
    const archived = must(manifest.databases[key], () => `The manifest lacks ${key}`);
    return archived.spans.length === 0 ? [] : { group, key, archived };
  });
}

/**
 * Whether a log must be compared before the first write. If this node's is not shorter than the
 * archive's, it was not set back, or has taken writes since.
 */
export function isUrgent(parts: Parts, { group, archived }: ArchivedEnd): boolean {
  const local = localLogOf(parts, group);
  return !('lastIndex' in local) || local.lastIndex < lastSpanOf(archived).end.index;
}

/** Returns the ends that this node cannot show to be contained without waking their groups. */
export async function doubtfulOf(
  parts: Parts,
  ends: readonly ArchivedEnd[],
): Promise<ArchivedEnd[]> {
  const pace = new Pace(parts.clock, parts.scope.signal);
  const doubtful: ArchivedEnd[] = [];
  for (const one of ends) {
    if (pace.isDue) await pace.pause();
    if (!(await isKnownToContain(parts, one).catch(nullIf(isExternal)))) doubtful.push(one);
  }
  return doubtful;
}

/**
 * Calls `onContained` for each end that the cluster contains, and passes over groups that do not
 * answer.
 *
 * @throws {ArchiveAhead} if a group has answered, and is not known to contain its end
 */
export async function compareLogs(
  logs: ComparedLogs,
  ends: Iterable<ArchivedEnd>,
  onContained: (group: GroupId) => void,
): Promise<void> {
  const waiting = Iterator.from(ends);
  const work = async (): Promise<void> => {
    for (const end of waiting) {
      const isContained = await containsEnd(logs, end).catch(nullIfUnanswered);
      if (isContained === false) throw new ArchiveAhead('writes', end.group);
      if (isContained === true) onContained(end.group);
    }
  };
  await Promise.all(Array.from({ length: ASKING_MAX }, work));
}

/**
 * Whether the cluster is known to have a change that the branch lacks. If it has none, the branch
 * is merely ahead. `found` must be newer than the manifest. `lacking` is the group whose log lacks
 * the branch's end, if any.
 */
export async function hasOwnPast(
  logs: ComparedLogs,
  found: SurvivingCatalog,
  lacking: GroupId | null,
): Promise<boolean> {
  // The restart of a chain is such a change: the operator has chosen the shorter log.
  const chain = lacking === null ? undefined : found.catalog.databases.get(lacking)?.settings.chain;
  if ((chain?.restartEpoch ?? 0) > 0) return true;
  const order = catalogOrderOf(logs.reader.manifest, found);
  if (order === 'node' || order === 'two pasts') return true;
  const archived = logs.reader.manifest.databases;
  const hasOwnWrites = async (group: GroupId): Promise<boolean> => {
    const row = archived[keyOf(logs.cluster, group)];
    if (row === undefined || row.spans.length === 0) return false;
    const own = await logs.sources.written(group).catch(nullIf(isExternal));
    if (own === null) return false;
    if (own.lastWrite > lastSpanOf(row).end.index) return true;
    if (own.runs.id === null) return false;
    // A start writes entries that change no page, such as headers.
    return isKnownToLack(ancestryInArchive(row), ancestryUpTo(ancestryOf(own), own.lastWrite));
  };
  for await (const has of ahead(found.catalog.databases.keys(), hasOwnWrites, ASKING_MAX))
    if (has) return true;
  return false;
}

async function isKnownToContain(parts: Parts, { group, archived }: ArchivedEnd): Promise<boolean> {
  const known = await knownPositionOf(parts, group);
  return known !== null && contains(ancestryOf(known), ancestryInArchive(archived));
}

async function containsEnd(logs: ComparedLogs, end: ArchivedEnd): Promise<boolean> {
  const { parts, sources } = logs;
  const { group, archived } = end;
  const { databases, retired } = parts.agent.catalog;
  if (await isKnownToContain(parts, end)) return true;
  const record = databases.get(group) ?? retired.get(group);
  if (record === undefined && (await hasLeftNoEnd(parts, end))) return true;
  if (record === undefined) return false;
  if (record.endedMs !== null) return await isInHistory(logs, record, end);
  const wanted = ancestryInArchive(archived);
  try {
    // Another node may know enough without waking the group. This one has looked already.
    const own = await sources.position(group, parts.node.held.has(group) ? null : wanted);
    if (contains(ancestryOf(own), wanted)) return true;
  } catch (error) {
    // A node of release 0.8 fails like this, and has only its digests. A gap shows nothing then.
    if (hasCode(error, 'disk') && (await isInHistory(logs, record, end))) return true;
    throw error;
  }
  return await isInHistory(logs, record, end);
}

/**
 * Whether both sides know an erased or expired group only as release 0.8 has left it. That release
 * kept no ends, and took such a group for no sign of a set-back.
 */
async function hasLeftNoEnd(parts: Parts, { group, archived }: ArchivedEnd): Promise<boolean> {
  return archived.runs === undefined && (await knownPositionOf(parts, group)) === null;
}

/** A full list says nothing about the runs that it has dropped. */
function isKnownToLack(archived: Ancestry, own: Ancestry): boolean {
  const oldestListed = archived.length > EARLIER_RUNS_MAX + 1 ? archived[1] : undefined;
  const mayBeDropped = (own.at(-1)?.[1] ?? 0) <= (oldestListed?.[1] ?? -1);
  return !mayBeDropped && !contains(archived, own);
}

/** The writer asks again, and reports the failure. */
function nullIfUnanswered(error: unknown): null {
  if (error instanceof ArchiveAhead || !isExternal(error)) throw error;
  return null;
}
