/**
 * How much free disk space a commit needs, beside the scratch files that have its pages. History
 * gives way, and so does not count.
 */

import type { CommitLimits } from '../../base/pure/node-figures.ts';
import {
  type CommitRoom,
  PAGE_BYTES,
  type Room,
  type RoomWish,
  type Surplus,
  type VolumeLimits,
} from './protocol.ts';

/** A page takes space in a scratch file or a copy, in the log, and in its database's file. */
export const PAGE_COPIES = 3;

/**
 * The mount copies up to this much of the old pages of a commit. SQLite checkpoints a WAL of 4 MiB
 * at once, so an idle database seldom needs a kept version, which would keep it awake.
 */
export const COPIED_BYTES_MAX = 8_388_608;

/** The changed pages of a commit. */
export interface CommitSize {
  readonly bytes: number;
  /** Those of them that the database had before. */
  readonly replacedBytes: number;
  /** The old pages that the mount must copy, because earlier readers still need them. */
  readonly preservedBytes: number;
}

/** Returns the space for a commit through the log. */
export function loggedRoomFor(size: CommitSize, { heldPages }: VolumeLimits): CommitRoom {
  // Each page goes to the log, and to the database's file or to the WAL of its checkpoint.
  const storedBytes = 2 * size.bytes;
  // A database keeps half of `heldPages` in memory. Further old pages go to a temporary file.
  const excessBytes = Math.max(0, size.bytes - (heldPages * PAGE_BYTES) / 2);
  const spilledBytes = Math.min(size.replacedBytes, excessBytes);
  return {
    commitBytes: size.bytes,
    eachNodeBytes: storedBytes + spilledBytes,
    mountBytes: size.preservedBytes,
  };
}

/** Returns the space for a commit that writes its database anew, which bypasses the log. */
export function rewrittenRoomFor(size: Record<'bytes' | 'databaseBytes', number>): CommitRoom {
  const eachNodeBytes = PAGE_COPIES * size.bytes + (PAGE_COPIES - 1) * size.databaseBytes;
  return { commitBytes: size.bytes, eachNodeBytes, mountBytes: 0 };
}

/** Returns how much of its `Room` a call needs. The mount's copy first takes the surplus. */
export function neededBytesOf({ bytes, commit }: RoomWish, { surplusBytes }: Surplus): number {
  if (commit === null) return bytes;
  return bytes + commit.eachNodeBytes + Math.max(0, commit.mountBytes - surplusBytes);
}

/** Reverses `loggedRoomFor` for a commit that has yet to begin, and that no memory holds. */
export function largestCommitsIn(room: Room, { surplusBytes }: Surplus): CommitLimits {
  const largest = (bytes: number, copies: Record<'holder' | 'standby', number>): number =>
    Math.floor(Math.min((bytes + surplusBytes) / copies.holder, bytes / copies.standby));
  return {
    addedBytes: largest(room.sqliteFiles, { holder: 3, standby: 2 }),
    changedBytes: Math.max(
      largest(room.rewrites, { holder: 5, standby: 3 }),
      largest(room.rewrites - COPIED_BYTES_MAX, { holder: 4, standby: 3 }),
    ),
  };
}
