/**
 * History travels between nodes in *segments*. A segment is a closed file with the entries and the
 * undo blocks between two checkpoints of the node that recorded them. Given its last state, it
 * yields all its others. So a node can use it if it can rebuild that state, from its own history
 * or through other segments, although its own checkpoints are elsewhere. Nothing here does I/O.
 */

import type { Index } from '../../replication/raft/entry.ts';
import type { BlockHead, Checkpoint } from './block.ts';
import { checkpointsIn } from './history-file.ts';
import { coversIndex, coversRange, type IndexRange, joinRanges } from './ranges.ts';

/** The history between two successive checkpoints. */
export interface CheckpointInterval extends IndexRange {
  readonly start: Checkpoint;
  /** The time of its last state. */
  readonly clockMs: number;
  /** The approximate size of its blocks. */
  readonly bytes: number;
}

/** What a node has recorded itself, and can rebuild from its `main.db`. */
export interface RecordedHistory {
  /** Those that lack no entry, newest first. */
  readonly intervals: readonly CheckpointInterval[];
  /** From the checkpoint in `main.db` up to the last entry that follows it without a gap. */
  readonly tail: IndexRange;
}

/** Interprets `blocks`, in the order of their writing, for a `main.db` at the index `present`. */
export function recordedIn(blocks: readonly BlockHead[], present: Index): RecordedHistory {
  const entries = joinRanges(blocks.filter(({ kind }) => kind === 'entries').map(rangeOf));
  // Expiry may have taken some of the undo blocks that lead to any other checkpoint.
  const starts = new Set(checkpointsIn(blocks).map(({ index }) => index));
  const intervals = intervalsBefore(blocks, present).filter(
    (interval) => starts.has(interval.from) && coversRange(entries, interval),
  );
  const to = entries.find((range) => coversIndex([range], present))?.to ?? present;
  return { intervals, tail: { from: present, to } };
}

/** Returns the segments whose last state can be rebuilt from the `recorded` ones, newest first. */
export function usableSegments<T extends IndexRange>(
  { intervals, tail }: RecordedHistory,
  segments: readonly T[],
): T[] {
  const own = joinRanges([...intervals, tail]);
  const usable: T[] = [];
  let lowest = Infinity;
  for (const segment of segments.toSorted((a, b) => b.to - a.to)) {
    if (segment.to < lowest && !coversIndex(own, segment.to)) continue;
    usable.push(segment);
    lowest = Math.min(lowest, segment.from);
  }
  return usable;
}

/** Groups `intervals`, newest first, into segments of about this size and duration at most. */
export function cutIntoSegments(
  intervals: readonly CheckpointInterval[],
  limits: { readonly bytes: number; readonly spanMs: number },
): IndexRange[] {
  const cut: { from: Index; to: Index; bytes: number; clockMs: number }[] = [];
  for (const { from, to, bytes, clockMs } of intervals) {
    const open = cut.at(-1);
    const fits =
      open?.from === to &&
      open.bytes + bytes <= limits.bytes &&
      Math.abs(open.clockMs - clockMs) <= limits.spanMs;
    if (fits) {
      open.from = from;
      open.bytes += bytes;
    } else cut.push({ from, to, bytes, clockMs });
  }
  return cut.map(({ from, to }) => ({ from, to }));
}

/** Selects the blocks of a segment from a node's own: first the entries, then the undo blocks. */
export function blocksForSegment<T extends BlockHead>(own: Iterable<T>, range: IndexRange): T[] {
  const within: T[] = [];
  for (const block of own) {
    if (block.kind === 'undo' && block.from.index >= range.to) break;
    if (block.from.index < range.to && block.to.index > range.from) within.push(block);
  }
  const ends = new Map(intervalsBefore(within, range.to).map(({ from, to }) => [from, to]));
  const entries = within.filter(({ kind }) => kind === 'entries');
  return [
    ...entries.sort((a, b) => a.from.index - b.from.index),
    ...within.filter(({ kind, from, to }) => kind === 'undo' && ends.get(from.index) === to.index),
  ];
}

/** Follows the undo blocks back from `index`. That omits checkpoints which never took effect. */
function intervalsBefore(blocks: readonly BlockHead[], index: Index): CheckpointInterval[] {
  const byEnd = new Map<Index, CheckpointInterval>();
  let pendingBytes = 0;
  for (const block of blocks) {
    const { kind, from: start, to } = block;
    pendingBytes += block.bytes;
    if (kind !== 'undo' || start.index >= to.index) continue;
    const bytes = pendingBytes + (byEnd.get(to.index)?.bytes ?? 0);
    byEnd.set(to.index, { ...rangeOf(block), start, clockMs: to.clockMs, bytes });
    pendingBytes = 0;
  }
  const intervals: CheckpointInterval[] = [];
  for (let next = byEnd.get(index); next !== undefined; next = byEnd.get(next.from))
    intervals.push(next);
  return intervals;
}

function rangeOf({ from, to }: BlockHead): IndexRange {
  return { from: from.index, to: to.index };
}
