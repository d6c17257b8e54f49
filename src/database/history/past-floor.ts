/**
 * How full a fork of an earlier moment may make a disk. Such a fork is the trial before a restore,
 * so it must push out neither its moment nor a reserved undo. Other history may give way to it.
 */

import { FREE_BYTES } from '../../base/disk/free-space.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { ABSORBED_MS } from '../../base/pure/readings.ts';
import { bytesOf, type Holding, nextToGo, type Payers } from './budget.ts';
import { recordedBlocks } from './group-history.ts';
import { checkpointsIn } from './history-file.ts';

/** The moment that a fork reads. For a volume, `group` is its folder. */
export interface ForkedPast {
  readonly group: GroupId;
  readonly clockMs: number;
  /** Whether it is the state at a drop, for which a reserved undo is enough. */
  readonly isUndo: boolean;
}

/** The history of a node. */
export interface Histories extends Payers {
  readonly all: readonly Holding[];
  readonly endedMsOf: (group: GroupId) => number | null;
  /** The free space that the disk would have without unreserved history and unfinished copies. */
  readonly capacityBytes: number;
}

/** Each step visits all groups. The files that would go after so many count as needed. */
const STEPS_MAX = 64;

/** Returns the free space that the fork must leave, or 0. @throws {QuorliteError} `disk` */
export function pastFloorOf(past: ForkedPast, histories: Histories): number {
  const { all, volumeOf, capacityBytes } = histories;
  const hasUndo = all.some(({ group, undo }) => undo !== null && volumeOf(group) !== undefined);
  const forUndos = hasUndo ? FREE_BYTES.growth : 0;
  // A fuller disk loses its history with or without the fork.
  if (capacityBytes < FREE_BYTES.history) return forUndos;
  return Math.max(forUndos, momentFloorOf(past, histories));
}

/** Lets a model of the history give way, until it is the moment's turn. */
function momentFloorOf(past: ForkedPast, histories: Histories): number {
  let left = histories.all.map((one) => {
    const blobs = one.blobs()?.unpinnedCopy() ?? null;
    return { ...one, files: [...one.files], blobs: () => blobs };
  });
  let floorBytes = FREE_BYTES.history;
  for (let step = 0; step < STEPS_MAX; step++) {
    const next = nextToGo(left, histories, 'all');
    if (next === null || floorBytes <= FREE_BYTES.growth) return 0;
    const file = next.files.shift();
    if (!keepsMoment(next, past, histories)) break;
    if (file !== undefined)
      floorBytes -= file.summary.bytes + (next.blobs()?.release(file.summary.through) ?? 0);
    if (next.files.length > 0 || next.undo !== null) continue;
    floorBytes -= bytesOf(next) + (next.blobs()?.release(Infinity) ?? 0);
    left = left.filter((one) => one !== next);
  }
  return floorBytes;
}

/** Whether the moment can be read if a group has only these files. */
function keepsMoment(
  { group, files, undo }: Holding,
  past: ForkedPast,
  { lineageOf, volumeOf, endedMsOf }: Histories,
): boolean {
  const ownerOf = (one: GroupId): string | GroupId => volumeOf(one) ?? lineageOf(one);
  const isEarlier = (ms: number | null): boolean => ms !== null && ms + ABSORBED_MS < past.clockMs;
  if (ownerOf(group) !== ownerOf(past.group)) return true;
  if (past.isUndo && undo !== null) return true;
  if (group !== past.group && isEarlier(endedMsOf(group))) return true;
  const [oldest] = checkpointsIn(recordedBlocks(files, -1, ({ isCondemned }) => !isCondemned));
  return isEarlier(oldest?.clockMs ?? null);
}
