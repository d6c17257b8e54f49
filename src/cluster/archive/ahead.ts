/** Finds out whether an archive has something that its own cluster lacks. */

import { must } from '../../base/pure/assert.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import { isExternal } from '../../base/system/failures.ts';
import { within } from '../../base/system/waiting.ts';
import { digestIn } from '../../database/history/log-blocks.ts';
import { Pace } from '../../database/history/pace.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { Parts } from '../control/parts.ts';
import type { SurvivingCatalog } from '../databases/surviving-data.ts';
import { openGroupsIn } from './catalog-changes.ts';
import { catalogOrderOf } from './catalog-order.ts';
import { digestInArchive } from './digests.ts';
import { localLogOf } from './local-log.ts';
import { type End, groupOf, keyOf, type Manifest } from './manifest.ts';
import type { Reader } from './reader.ts';
import { ArchiveAhead, type Sources } from './sources.ts';

/** How many logs are compared at the same time. */
const ASKING_MAX = 16;

/** A database without a majority keeps the others out of the archive for at most this long. */
const COMPARE_MS = 2500;

/** The logs of a cluster, and an archive that has its id. */
export interface ComparedLogs {
  readonly parts: Parts;
  readonly sources: Sources;
  readonly reader: Reader;
  readonly cluster: ClusterId;
}

/** The last entry that the archive has of a group. */
export interface ArchivedEnd {
  readonly group: GroupId;
  readonly end: End;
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

/** Returns the ends of the groups that may still get entries. The catalog may lack some. */
export function openEndsIn({ reader: { manifest }, cluster }: ComparedLogs): ArchivedEnd[] {
  return openGroupsIn(manifest, cluster).flatMap((group) => {
    const end = manifest.databases[keyOf(cluster, group)]?.spans.at(-1)?.end;
    return end === undefined ? [] : { group, end };
  });
}

/**
 * Whether a log must be compared before the first write. If this node's is not shorter than the
 * archive's, it was not set back, or has taken writes since.
 */
export function isUrgent(parts: Parts, { group, end }: ArchivedEnd): boolean {
  const local = localLogOf(parts, group);
  return !('lastIndex' in local) || local.lastIndex < end.index;
}

/**
 * Returns the logs that are left to compare, which wakes their groups. A log of the archive's
 * length stays asleep, unless this node's history shows another digest there.
 */
export async function doubtfulOf(
  parts: Parts,
  ends: readonly ArchivedEnd[],
): Promise<ArchivedEnd[]> {
  const pace = new Pace(parts.clock, parts.scope.signal);
  const doubtful: ArchivedEnd[] = [];
  for (const one of ends) {
    if (pace.isDue) await pace.pause();
    if (!(await seemsSame(parts, one, pace).catch(falseIfFailed))) doubtful.push(one);
  }
  return doubtful;
}

/**
 * Compares logs by their digests. Returns whether each is known to pass through its archived end.
 *
 * @throws {ArchiveAhead} if one does not
 */
export async function compareLogs(
  logs: ComparedLogs,
  ends: readonly ArchivedEnd[],
): Promise<boolean> {
  const waiting = ends.toReversed();
  let passed = 0;
  const work = async (): Promise<void> => {
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop())
      if (await passesThrough(logs, next).catch(falseIfFailed)) passed++;
  };
  try {
    const workers = Promise.all(Array.from({ length: ASKING_MAX }, work));
    await within(logs.parts.clock, COMPARE_MS, workers);
  } finally {
    waiting.length = 0;
  }
  return passed === ends.length;
}

async function seemsSame(parts: Parts, { group, end }: ArchivedEnd, pace: Pace): Promise<boolean> {
  const { history } = parts.node;
  const local = localLogOf(parts, group);
  if (!('lastIndex' in local) || local.lastIndex !== end.index) return false;
  await history.learn(group, pace);
  const own = digestIn(history.entries(group, end.index - 1), end.index);
  return own === null || own === end.digest;
}

async function passesThrough(logs: ComparedLogs, { group, end }: ArchivedEnd): Promise<boolean> {
  const { databases, retired } = logs.parts.agent.catalog;
  const record = databases.get(group) ?? retired.get(group);
  if (record === undefined) return false;
  // Another past has given the number to another group.
  if (end.index < record.begins) throw new ArchiveAhead('writes', group);
  const { rest, blocks } = await logs.sources.entries(group, end);
  // A node gives this answer also if its log has ended before the archive's.
  if (rest === 'ended' && blocks.length === 0) return await endsAlike(logs, record, end);
  return rest !== 'gap';
}

/** Compares this node's history of an ended group at the last index that the archive has too. */
async function endsAlike(
  { parts, reader, cluster }: ComparedLogs,
  { id: group, settings }: DatabaseRecord,
  end: End,
): Promise<boolean> {
  const blocks = [...parts.node.history.entries(group, -1)];
  const ownLast = blocks.reduce((last, { to }) => Math.max(last, to.index), 0);
  const index = Math.min(end.index, ownLast);
  const own = digestIn(blocks, index);
  if (own === null) return false;
  const key = keyOf(cluster, group);
  const archived = must(reader.manifest.databases[key], () => `The manifest lacks ${key}`);
  const other = await digestInArchive(reader, { key, archived }, index);
  // A chain that an operator has restarted may have lost entries.
  if (other === null || other === own || settings.chain.restartEpoch) return other === own;
  throw new ArchiveAhead('writes', group);
}

/** The writer asks again, and reports the failure. */
function falseIfFailed(error: unknown): false {
  if (error instanceof ArchiveAhead || !isExternal(error)) throw error;
  return false;
}
