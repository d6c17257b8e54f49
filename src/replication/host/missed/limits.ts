/** How much a node keeps for members that are absent or slow. Sizes include the entries' blobs. */

import { FREE_BYTES } from '../../../base/disk/free-space.ts';

const BYTES_MAX = 1_073_741_824;

/** The default of `--trailing-bytes` gives `BYTES_MAX`, and 0 keeps nothing. */
const TRAILING_FACTOR = 128;

/** On a tight disk, the files still hold the trailing logs of this many busy groups. */
const LEAST_FACTOR = 8;

/** The files take at most this part of the space that they and history compete for. */
const SPARE_SHARE = 1 / 4;

/** Once history is gone, they take this part of the room for growth, and so end before any undo. */
const TIGHT_SHARE = 1 / 3;

/** The settings that bound the files. */
export interface MissedLimits {
  readonly trailingBytes: number;
  /** The limit for all groups together. By default, it follows from `trailingBytes`. */
  readonly missedBytesMax?: number | undefined;
}

/** The free space of the disk, and how much of it the operator wants to keep. */
export interface MissedSpace {
  readonly freeBytes: number;
  readonly keepFreeBytes: number;
}

/** Returns the limit for all groups on a disk with ample space. */
export function nodeBytesMaxOf({ trailingBytes, missedBytesMax }: MissedLimits): number {
  return missedBytesMax ?? Math.min(BYTES_MAX, TRAILING_FACTOR * trailingBytes);
}

/** Returns how many more bytes the node may keep. It is negative beyond the limit. */
export function missedRoomOf(limits: MissedLimits, space: MissedSpace, keptBytes: number): number {
  const usableBytes = space.freeBytes + keptBytes;
  const spareBytes = usableBytes - Math.max(FREE_BYTES.history, space.keepFreeBytes);
  // History may hold the disk at its line for months, and a snapshot would need far more room.
  const aboveBytes = Math.max(0, usableBytes - FREE_BYTES.history);
  const belowBytes = TIGHT_SHARE * (usableBytes - aboveBytes - FREE_BYTES.growth);
  const leastBytes = Math.min(LEAST_FACTOR * limits.trailingBytes, aboveBytes + belowBytes);
  const diskBytes = Math.max(leastBytes, SPARE_SHARE * spareBytes);
  return Math.min(nodeBytesMaxOf(limits), diskBytes) - keptBytes;
}

/** A follower writes an entry twice, to its journal and to its state, but a snapshot once. */
export function groupBytesMaxOf({ trailingBytes }: MissedLimits, stateBytes: number): number {
  return Math.max(trailingBytes, stateBytes / 2);
}
