/** Estimates the disk space that the files of a new volume take on each node. */

import { storedBytesOf } from '../../database/blobs/format.ts';
import type { CopySize } from '../../database/history/copy-claims.ts';

/** The size of a volume's files, without holes. */
export interface ContentSize {
  /** Large plain files. */
  readonly blobBytes: number;
  /** SQLite files, small files and names. */
  readonly pageBytes: number;
}

/** For an empty volume, and for an upload that has not stated its size. */
export const NO_CONTENT: ContentSize = { blobBytes: 0, pageBytes: 0 };

/** About what the rows of an inode and its name take. */
export const INODE_BYTES = 200;

/** About the most that the journal and a checkpoint hold at a time. */
const IN_TRANSIT_BYTES = 67_108_864;

/** Pages pass through the journal, a checkpoint and the new volume's history. */
export function copySizeOf({ blobBytes, pageBytes }: ContentSize): CopySize {
  return {
    bytes: storedBytesOf({ from: 0, to: blobBytes }) + pageBytes,
    extraBytes: Math.min(3 * pageBytes, IN_TRANSIT_BYTES),
  };
}
