/**
 * A start normally begins a new segment. When the disk is full, it continues the newest segment
 * instead, which takes no space.
 *
 * That segment must be intact and end with a complete flush group. A torn write is not erased,
 * because an interrupted erasure could look like corruption.
 */
import { accountOf } from '../../base/disk/account.ts';
import type { JournalOptions } from './journal-options.ts';
import { firstGroupIsWhole, isWhole, scanSegment } from './scan.ts';
import type { SegmentFile, SegmentFiles } from './segment-files.ts';

/** With less free space than this many segments, a start leaves that space to the databases. */
const FREE_SEGMENTS_MIN = 8;

/** Returns the space that two starts in a row may take. Only the first can meet a torn write. */
export function bytesOfTwoStarts(freeBytes: number, segmentBytes: number): number {
  return freeBytes < FREE_SEGMENTS_MIN * segmentBytes ? segmentBytes : 2 * segmentBytes;
}

/** The newest segment, ready for more frames. All of its frames are durable. */
export interface Resumed {
  readonly segment: SegmentFile;
  /** The offset for the next frame. */
  readonly tail: number;
  readonly lastSeq: number;
}

/**
 * Prepares the newest segment for more frames. Returns null, and changes nothing, if the start
 * should begin a new segment. `durableHint` is the last durable frame according to the meta file.
 */
export function resume(
  options: JournalOptions,
  { used, spares }: SegmentFiles,
  durableHint: number,
): Resumed | null {
  const { disk, directory, segmentBytes } = options;
  const segment = used.at(-1);
  // A quota does not show in the free space, but it keeps the spares from being replaced. A single
  // one is also missing while it is being made.
  const isFull =
    accountOf(disk).freeBytes(directory) < FREE_SEGMENTS_MIN * segmentBytes ||
    options.spares - spares.length > 1;
  if (segment === undefined || !isFull) return null;
  const path = `${directory}/${segment.name}`;
  const bytes = disk.readAll(path);
  const scan = scanSegment(bytes, segment.header.salt);
  if (!scan.pieces.every(isWhole) || !firstGroupIsWhole(scan)) return null;
  const frames = scan.pieces.flatMap((piece) => (piece.kind === 'damage' ? [] : piece.frame));
  const last = frames.at(-1);
  if (last?.kind !== 'pad' || last.seq < durableHint) return null;
  // The last frames may exist only in the page cache. Write the same bytes again, because a sync
  // alone would skip the pages of an earlier sync that failed.
  const durableSeq = Math.max(durableHint, last.durableSeq);
  const from = frames.find(({ seq }) => seq > durableSeq)?.offset ?? scan.end;
  const file = disk.open(path, 'existing');
  try {
    file.write(bytes.subarray(from, scan.end), from);
    file.sync();
  } finally {
    file.close();
  }
  return { segment, tail: scan.end, lastSeq: last.seq };
}
