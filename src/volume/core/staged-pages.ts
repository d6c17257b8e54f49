/**
 * Sends a large commit ahead. The store gets only the places of the pages, and reads the scratch
 * files itself.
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
  /** The disk space that it needs on each node. */
  readonly roomBytes: number;
  readonly placeOf: (page: number) => PagePlace;
}

/** Returns how many pages a call handles between two pauses. */
export function piecePagesOf({ queuedPages }: VolumeLimits): number {
  return Math.min(PIECE_PAGES, Math.ceil(queuedPages / 2));
}

/** Stages the pages, and ends when a majority has all. Returns false if there are none. */
export function* stagePages(
  { scratch, pauses, limits }: VolumeContext,
  { database, token, changed, pageCount, roomBytes, placeOf }: LargeCommit,
): Steps<boolean> {
  const bytes = changed.size * PAGE_BYTES;
  const isKept = (page: number): boolean => page <= pageCount;
  let unsent = changed.size;
  let isFirst = true;
  for (const { numbers, isLast } of piecesOf(changed, isKept, piecePagesOf(limits))) {
    unsent -= numbers.length;
    // A checkpoint may take its copy of all pages only after the last one.
    const bookedBytes = isLast ? 0 : bytes + ((roomBytes - bytes) * unsent) / changed.size;
    const places = numbers.map(placeOf);
    const inos = places.map(({ ino }) => ino);
    const positions = places.map(({ position }) => position);
    let sum = scratch.lend(places);
    while (sum === null) {
      yield* pauses.pause(database, { token, awaits: 'room' });
      sum = scratch.lend(places);
    }
    yield* ask({ kind: 'stage', token, numbers, inos, positions, sum, isFirst, bookedBytes });
    yield* pauses.pause(database, { token, awaits: isLast ? 'all parts' : 'most parts' });
    isFirst = false;
  }
  return !isFirst;
}
