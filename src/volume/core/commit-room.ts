/**
 * How much free disk space a commit needs, beside the scratch files that have its pages. History
 * gives way, and so does not count.
 */

import type { CommitLimits } from '../../base/pure/node-figures.ts';
import { type CommitRoom, PAGE_BYTES, type Room, type RoomWish, type Surplus } from './protocol.ts';
import { WAL } from './sqlite-format.ts';

/** A page takes space in a scratch file or a copy, in the log, and in its database's file. */
export const PAGE_COPIES = 3;

/**
 * The mount copies up to this much of the old pages of a commit. SQLite checkpoints a WAL of 4 MiB
 * at once, so an idle database seldom needs a kept version, which would keep it awake.
 */
export const COPIED_BYTES_MAX = 8_388_608;

/** The most that a page takes in one place: in a WAL, in a rollback journal, or in the log. */
export const STORED_PAGE_BYTES: number = WAL.frameHeaderBytes + PAGE_BYTES;

/** The changed pages of a commit. */
export interface CommitSize {
  /** With `STORED_PAGE_BYTES` for each page. */
  readonly bytes: number;
  /** The old pages that the mount must copy, because earlier readers still need them. */
  readonly preservedBytes: number;
}

/** Returns the space for a commit through the log. */
export function loggedRoomFor(size: CommitSize): CommitRoom {
  // Each page goes to the log, and to the database's file or to the WAL of its checkpoint.
  const eachNodeBytes = 2 * size.bytes;
  return { commitBytes: size.bytes, eachNodeBytes, mountBytes: size.preservedBytes };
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

/**
 * Reverses `loggedRoomFor` for a commit that has yet to begin. The figure for changed pages holds
 * in every journal mode, so it includes their old content in a rollback journal.
 */
export function largestCommitsIn(room: Room, { surplusBytes }: Surplus): CommitLimits {
  const largest = (bytes: number, copies: Record<'holder' | 'standby', number>): number => {
    const storedBytes = Math.min((bytes + surplusBytes) / copies.holder, bytes / copies.standby);
    return Math.floor(storedBytes / STORED_PAGE_BYTES) * PAGE_BYTES;
  };
  return {
    addedBytes: largest(room.sqliteFiles, { holder: 3, standby: 2 }),
    changedBytes: largest(room.rewrites, { holder: 4, standby: 2 }),
  };
}
