/** What a mount's process does when its disk refuses a write. It must never end for that. */

import { isOutOfRoom } from '../../base/disk/out-of-room.ts';
import { isError } from '../../base/pure/realms.ts';
import { FileError } from '../core/inode.ts';

/** The pause between two attempts on a full disk. */
const RETRY_MS = 100;

/** `SQLITE_FULL` and `SQLITE_IOERR_SHMSIZE`. */
const SQLITE_CODES: ReadonlySet<unknown> = new Set([13, 4874]);

/** Returns whether `write` has succeeded, and false if the disk has no room for it. */
export function hasRoomFor(write: () => unknown): boolean {
  try {
    write();
    return true;
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return false;
  }
}

/** For a call that has changed nothing yet. @throws {FileError} `ENOSPC` */
export function refuseWithoutRoom(write: () => unknown): void {
  if (!hasRoomFor(write)) throw new FileError('ENOSPC');
}

/** Repeats `write` until it succeeds. All calls on the volume wait, so this is the last resort. */
export function waitForRoom(write: () => unknown): void {
  while (!hasRoomFor(write)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
}

function isRefusal(error: unknown): boolean {
  if (!isError(error)) return false;
  if ('errcode' in error) return SQLITE_CODES.has(error.errcode);
  const { syscall, code } = error as NodeJS.ErrnoException;
  // A recursive `mkdir` reports a used-up quota as `ENOENT`.
  return isOutOfRoom(error) || (syscall === 'mkdir' && code === 'ENOENT');
}
