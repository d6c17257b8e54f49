/**
 * Decides what room a write needs. Its bytes count, and not the growth of its file: a hole has no
 * space yet, and a blob is never overwritten. What SQLite needs to read a database, or to end a
 * transaction, is never refused.
 */

import type { Allowance } from './allowance.ts';
import type { CommitFinder } from './commit-finder.ts';
import type { Inode } from './inode.ts';
import { NO_STEPS } from './no-steps.ts';
import type { WalWrite } from './open-frames.ts';
import type { Steps } from './protocol.ts';
import { companionOf } from './sqlite-format.ts';
import type { FileState, PlacedBytes } from './sqlite-writes.ts';

/** Takes the room for a write to a file in `state`. @throws {FileError} `ENOSPC` */
export function admitWrite(
  allowance: Allowance,
  { inode, state }: { readonly inode: Inode; readonly state: FileState },
  write: PlacedBytes & { readonly grows: boolean },
): Steps {
  const { position, grows } = write;
  const { length } = write.data;
  const isInside = position + length <= inode.size;
  if (state.kind === 'database') {
    const { finder } = state;
    const isCheckpoint = finder.journal === 'idle' && finder.isJournaled({ position, length });
    if (isInside && (isCheckpoint || finder.isRollingBack)) return NO_STEPS;
    if (isCheckpoint) return allowance.take('rewrites', length);
    return admitPages(allowance, finder, { bytes: length, toWal: null, grows });
  }
  if (state.kind === 'companion') {
    const mayEnd = state.role === 'journal' && state.finder.journal !== 'idle' && position === 0;
    const toWal = state.role === 'wal' ? write : null;
    if (mayEnd) return NO_STEPS;
    return admitPages(allowance, state.finder, { bytes: length, toWal, grows });
  }
  const role = companionOf(inode.ownSlot.name)?.role;
  if (role === 'shm' && inode.home === 'scratch') return NO_STEPS;
  if (inode.home !== 'store') return allowance.take(isInside ? 'changes' : 'local', length);
  // This may be the rollback of a SQLite file that is stored as bytes.
  if (state.kind === 'main' && isInside) return allowance.take('rewrites', length);
  // A program does not learn that the pages of its mapping were refused, unless it syncs them.
  const isUrgent = role !== undefined || write.isMapped;
  return allowance.take(isUrgent ? 'sqliteFiles' : 'files', length);
}

interface PageWrite {
  readonly bytes: number;
  readonly toWal: WalWrite | null;
  readonly grows: boolean;
}

/** The commit itself cannot be refused, so each write before it needs the room for it. */
function admitPages(
  allowance: Allowance,
  finder: CommitFinder,
  { bytes, toWal, grows }: PageWrite,
): Steps {
  const commit = finder.nextCommitRoom(toWal);
  // Growth ends earlier, so that rows can still be deleted.
  const use = grows ? 'sqliteFiles' : 'rewrites';
  const onRefused = (): void => {
    finder.isRollingBack = finder.journal === 'hot';
  };
  return allowance.takeBefore({ use, bytes, commit }, onRefused);
}
