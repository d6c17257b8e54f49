/**
 * Sends a large commit ahead, and says how much disk a commit needs. The store gets only the places
 * of the pages, and reads the scratch files itself.
 */

import type { VolumeContext } from './context.ts';
import { type PageSet, PIECE_PAGES, piecesOf } from './page-set.ts';
import type { PausingDatabase } from './pauses.ts';
import {
  ask,
  type DatabaseToken,
  PAGE_BYTES,
  type PagePlace,
  type Steps,
  type VolumeLimits,
} from './protocol.ts';

/** A commit whose pages are all in scratch files. */
export interface LargeCommit {
  readonly database: PausingDatabase;
  readonly token: DatabaseToken;
  readonly changed: PageSet;
  /** The size of the database after the commit. Later pages are left out. */
  readonly pageCount: number;
  readonly placeOf: (page: number) => PagePlace;
}

/** A page takes space in a scratch file or a copy, in the log, and in its database's file. */
export const PAGE_COPIES = 3;

/** Returns the disk space for a commit of `bytes` that goes through the log. */
export function loggedRoomFor(bytes: number, { heldPages }: VolumeLimits): number {
  // Entries and pages that do not fit in a node's memory each go to a temporary file.
  const spilledBytes = Math.max(0, bytes - heldPages * PAGE_BYTES);
  return PAGE_COPIES * bytes + 2 * spilledBytes;
}

/** Returns the same for a commit that writes its database anew, which bypasses the log. */
export function rewrittenRoomFor(commit: Record<'bytes' | 'databaseBytes', number>): number {
  return PAGE_COPIES * commit.bytes + (PAGE_COPIES - 1) * commit.databaseBytes;
}

/** Returns how many pages a call handles between two pauses. */
export function piecePagesOf({ queuedPages }: VolumeLimits): number {
  return Math.min(PIECE_PAGES, Math.ceil(queuedPages / 2));
}

/** Stages the pages, and ends when a majority has all. Returns false if there are none. */
export function* stagePages(
  { scratch, pauses, limits }: VolumeContext,
  { database, token, changed, pageCount, placeOf }: LargeCommit,
): Steps<boolean> {
  const bytes = changed.size * PAGE_BYTES;
  const logBytes = loggedRoomFor(bytes, limits) - bytes;
  const isKept = (page: number): boolean => page <= pageCount;
  let unsent = changed.size;
  let isFirst = true;
  for (const { numbers, isLast } of piecesOf(changed, isKept, piecePagesOf(limits))) {
    unsent -= numbers.length;
    // The database's file takes its copy of all pages only after the last one.
    const bookedBytes = isLast ? 0 : bytes + (logBytes * unsent) / changed.size;
    const places = numbers.map(placeOf);
    const inos = places.map(({ ino }) => ino);
    const positions = places.map(({ position }) => position);
    const sum = scratch.lend(places);
    yield* ask({ kind: 'stage', token, numbers, inos, positions, sum, isFirst, bookedBytes });
    yield* pauses.pause(database, { token, awaits: isLast ? 'all parts' : 'most parts' });
    isFirst = false;
  }
  return !isFirst;
}
