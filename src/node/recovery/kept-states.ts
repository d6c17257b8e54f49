/** Says which states of a group a recovered node has from before its recovery. */

import { nullIf } from '../../base/system/failures.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { rebuildIn, withSource } from '../../cluster/history/local-history.ts';
import { LATEST } from '../../database/history/moment.ts';
import { blocksOf, type Source, startsOf } from '../../database/history/past.ts';
import { checkpointOf } from '../../database/history/recorder.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { RebuiltPages } from '../../volume/past/moment.ts';
import type { RecoveryParts } from './replace.ts';

/** Returns null for the error of a missing or damaged state, and throws any other. */
export const unlessLost: (error: unknown) => null = nullIf('not-kept', 'corrupt');

/** Returns where the log ended. Undefined if the group was gone, or cannot be used. */
export function logEndOf({ recovery }: RecoveryParts, { id }: DatabaseRecord): Index | undefined {
  return recovery.jumps[id]?.[0];
}

/** Whether the node has seen a load, restore or fork end, and has never got its copy. */
export function lacksCopy(parts: RecoveryParts, group: DatabaseRecord): boolean {
  return (logEndOf(parts, group) ?? Infinity) < group.begins;
}

/** Returns the last entry that the node has got of a group, or 0 if it has nothing intact. */
export async function lastIndexOf(parts: RecoveryParts, group: DatabaseRecord): Promise<Index> {
  const end = logEndOf(parts, group);
  if (end !== undefined && group.endedMs === null) return end;
  // A group that has ended since the command may have no history.
  const last = await withSource(parts, group, lastKeptIn).catch(unlessLost);
  return Math.min(last?.index ?? 0, end ?? Infinity);
}

/** Returns the last entry below `position` that the node keeps of a group, or -1. */
export async function lastIndexBelow(
  parts: RecoveryParts,
  group: DatabaseRecord,
  position: Index,
): Promise<Index> {
  const jump = group.jumps.find(([from, to]) => from < position && position <= to);
  const end = jump?.[0] ?? (await lastIndexOf(parts, group));
  if (end < position) return end;
  const searching = withSource(parts, group, (source) => lastKeptBelow(source, position));
  return (await searching.catch(unlessLost)) ?? -1;
}

/** Rebuilds a state from the history. @throws {QuorliteError} `not-kept`, `corrupt` */
export function rebuildKept(
  parts: RecoveryParts,
  group: DatabaseRecord,
  index: Index,
): Promise<RebuiltPages> {
  return withSource(parts, group, async (source) => {
    const end = source.end ?? (await lastKeptIn(source));
    return await rebuildIn(parts, { ...source, end }, { ...LATEST, index });
  });
}

/** The node may have heard of the end of a group without getting its last entries. */
export async function lastKeptIn(source: Source): Promise<NonNullable<Source['end']>> {
  let end: NonNullable<Source['end']> = checkpointOf(source.saved);
  for (const { to } of await blocksOf(source)) if (to.index > end.index) end = to;
  return end;
}

/** A node that has caught up by a snapshot lacks the entries before that snapshot. */
async function lastKeptBelow(source: Source, position: Index): Promise<Index> {
  const start = (await startsOf(source)).findLast(({ index }) => index < position);
  if (start === undefined) return -1;
  let last = start.index;
  for (const { from, to } of source.store.entries(source.group, start.index))
    if (from.index < position) last = Math.max(last, to.index);
  return Math.min(last, position - 1);
}
