/** How much a volume may still write. Nothing here does I/O. */

import { LEFT_BYTES } from '../../../base/disk/account.ts';
import { FREE_BYTES, MARGIN_BYTES } from '../../../base/disk/free-space.ts';
import { neededBytesOf } from '../../core/commit-room.ts';
import { PIECE_BYTES, type Room, type RoomWish, type Surplus } from '../../core/protocol.ts';
import type { Placement } from '../../tables/blob-writer.ts';
import { BLOCKS_BYTES_MAX, METADATA_BYTES_MAX } from '../../tables/limits.ts';

/** The pages of a metadata database. */
export interface MetadataSpace {
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/** What the room follows from. */
export interface RoomFacts {
  /** The free space on the active node. */
  readonly ownBytes: number;
  /** The free space on the fullest node that a commit needs. */
  readonly sharedBytes: number;
  /** What calls have been promised, and no disk has yet. */
  readonly backlogBytes: number;
  /** What the journal of the active node can take without any free space. */
  readonly spareBytes: number;
  readonly metadata: MetadataSpace;
}

/** Returns the room for each use. */
export function roomOf(facts: RoomFacts): Room {
  const { ownBytes, sharedBytes, backlogBytes, spareBytes, metadata } = facts;
  const above = (reserve: number): number => Math.max(0, sharedBytes - reserve - backlogBytes);
  const inMetadata = metadata.usedBytes < METADATA_BYTES_MAX ? Infinity : 0;
  const growth = above(FREE_BYTES.growth);
  // No node may refuse the blobs or the copy of a call that has been accepted.
  const rewrites = above(LEFT_BYTES.copy + MARGIN_BYTES);
  // Free pages take bytes without a larger file, but the log and its checkpoint need some space.
  const reusable = rewrites > 0 ? metadata.freeBytes - backlogBytes : 0;
  return {
    files: Math.min(inMetadata, growth + Math.max(0, reusable)),
    local: Math.max(0, ownBytes - FREE_BYTES.growth),
    sqliteFiles: growth,
    rewrites,
    changes: Math.max(0, ownBytes - FREE_BYTES.writes),
    deletions: Math.max(spareBytes, ownBytes - FREE_BYTES.writes),
  };
}

/** Whether the room of its use holds a wish. */
export function fits(wish: RoomWish, facts: RoomFacts & Surplus): boolean {
  return neededBytesOf(wish, facts) <= roomOf(facts)[wish.use];
}

/**
 * Returns how much of a wish is about to be written, and so must be free at once. The nodes get
 * the rest piece by piece, and each makes room as the pieces arrive.
 */
export function dueBytesOf({ use, bytes }: RoomWish): number {
  return use === 'local' || use === 'changes' ? bytes : Math.min(bytes, PIECE_BYTES);
}

/**
 * Whether the due bytes of a wish can be written before more is discarded. A node gives up undos
 * only below the mark of growth, so the piece that crosses that mark does not wait for them.
 */
export function fitsAtOnce(wish: RoomWish, facts: RoomFacts): boolean {
  const isGrowth = wish.use === 'files' || wish.use === 'sqliteFiles';
  const room = roomOf(facts);
  const crossingBytes = isGrowth && facts.sharedBytes >= FREE_BYTES.growth ? room.rewrites : 0;
  return dueBytesOf(wish) <= Math.max(room[wish.use], crossingBytes);
}

/** Returns where the next transaction must put its bytes, so that they fit. */
export function placementOf({ sharedBytes, metadata }: RoomFacts): Placement {
  if (sharedBytes < FREE_BYTES.growth && metadata.freeBytes >= PIECE_BYTES) return 'blocks';
  return metadata.usedBytes < BLOCKS_BYTES_MAX ? 'by size' : 'blobs';
}

/** Returns the fullest of the voters that a majority needs, among those that answer. */
export function fullestNeeded<T extends { readonly bytes: number }>(
  answering: readonly T[],
  voters: number,
): T | null {
  const majority = Math.floor(voters / 2) + 1;
  // Without a majority, calls wait for the missing nodes, which may have room.
  return answering.toSorted((a, b) => b.bytes - a.bytes)[majority - 1] ?? null;
}

/** A witness with room for the newest writes limits no file's size. */
export function witnessBytesOf(freeBytes: number): number {
  return freeBytes >= 2 * FREE_BYTES.history ? Infinity : freeBytes;
}
