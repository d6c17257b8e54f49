/** How much free disk space a commit needs on a node. History gives way, and so does not count. */

import { PAGE_BYTES, type VolumeLimits } from './protocol.ts';

/** A page takes space in a scratch file or a copy, in the log, and in its database's file. */
export const PAGE_COPIES = 3;

/** The changed pages of a commit, and its database before it. */
export interface CommitSize {
  readonly bytes: number;
  readonly databaseBytes: number;
}

/** Returns the space for a commit through the log, beside the scratch files that have its pages. */
export function loggedRoomFor(size: CommitSize, { heldPages }: VolumeLimits): number {
  // Each page goes to the log, and to the database's file or to the WAL of its checkpoint.
  const storedBytes = 2 * size.bytes;
  // The mount keeps the old content of a page for earlier readers.
  const replacedBytes = Math.min(size.bytes, size.databaseBytes);
  // Such a page goes to a temporary file if it does not fit in the node's memory.
  const spilledBytes = Math.min(replacedBytes, Math.max(0, size.bytes - heldPages * PAGE_BYTES));
  return storedBytes + replacedBytes + spilledBytes;
}

/** Returns the space for a commit that writes its database anew, which bypasses the log. */
export function rewrittenRoomFor({ bytes, databaseBytes }: CommitSize): number {
  return PAGE_COPIES * bytes + (PAGE_COPIES - 1) * databaseBytes;
}
