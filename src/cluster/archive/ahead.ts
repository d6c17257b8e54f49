/** Finds out whether an archive has something that its own cluster lacks. */

import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import { isExternal } from '../../base/system/failures.ts';
import { within } from '../../base/system/waiting.ts';
import type { Parts } from '../control/parts.ts';
import type { SurvivingCatalog } from '../databases/surviving-data.ts';
import { openGroupsIn } from './catalog-changes.ts';
import { catalogOrderOf } from './catalog-order.ts';
import { localLogOf } from './local-log.ts';
import { type End, groupOf, keyOf, type Manifest } from './manifest.ts';
import { ArchiveAhead, type Sources } from './sources.ts';

/** How many logs are compared at the same time. */
const ASKING_MAX = 16;

/** A database without a majority keeps the others out of the archive for at most this long. */
const COMPARE_MS = 2500;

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

/** Returns the ends of the groups that may still get entries, and that the catalog has. */
export function openEndsIn({ agent }: Parts, manifest: Manifest, own: ClusterId): ArchivedEnd[] {
  const { databases, retired } = agent.catalog;
  return openGroupsIn(manifest, own).flatMap((group) => {
    const end = manifest.databases[keyOf(own, group)]?.spans.at(-1)?.end;
    return end !== undefined && (databases.has(group) || retired.has(group)) ? { group, end } : [];
  });
}

/**
 * Says when to compare a log, which wakes its group. A sleeping log that was set back is shorter
 * than the archive's, unless it has gone on. One of the same length waits until it wakes.
 */
export function urgencyOf(parts: Parts, { group, end }: ArchivedEnd): 'first' | 'next' | 'never' {
  const local = localLogOf(parts, group);
  if (!('lastIndex' in local) || local.lastIndex < end.index) return 'first';
  return local.lastIndex > end.index ? 'next' : 'never';
}

/**
 * Compares logs by their digests. Returns whether each is known to pass through its archived end.
 *
 * @throws {ArchiveAhead} if one does not
 */
export async function compareLogs(
  { clock }: Parts,
  sources: Sources,
  ends: readonly ArchivedEnd[],
): Promise<boolean> {
  const waiting = ends.toReversed();
  let passed = 0;
  const work = async (): Promise<void> => {
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop())
      if (await passesThrough(sources, next)) passed++;
  };
  try {
    await within(clock, COMPARE_MS, Promise.all(Array.from({ length: ASKING_MAX }, work)));
  } finally {
    waiting.length = 0;
  }
  return passed === ends.length;
}

async function passesThrough(sources: Sources, { group, end }: ArchivedEnd): Promise<boolean> {
  try {
    return (await sources.entries(group, end)).rest !== 'gap';
  } catch (error) {
    // The writer asks again, and reports the failure.
    if (error instanceof ArchiveAhead || !isExternal(error)) throw error;
    return false;
  }
}
