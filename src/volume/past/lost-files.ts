/** The files of an earlier moment whose contents no node has. They hold up no other file. */

import { hasCode } from '../../base/pure/errors.ts';
import type { VolumeBlobs } from '../../database/blobs/volume-blobs.ts';
import type { Pace } from '../../database/history/pace.ts';
import { type InodeNumber, ROOT } from '../core/protocol.ts';
import { extentsIn } from './metadata-files.ts';
import { type MetadataPages, withMetadataSql } from './metadata-sql.ts';

/** How many lost files the answer to a request names. */
export const NAMED_FILES_MAX = 100;

/** Selects one path of the inode ?1, as hexadecimal digits. */
export const PATH_OF_INODE: string = `WITH RECURSIVE way(parent, path) AS (
    SELECT parent, hex(name) FROM entry WHERE ino = ?1
    UNION ALL
    SELECT entry.parent, hex(name) || '2F' || path FROM way JOIN entry ON ino = way.parent)
  SELECT path FROM way WHERE parent = ${ROOT} LIMIT 1`;

/** Whether an error of reading a blob says that no node has it intact. */
export function isLost(error: unknown): boolean {
  return hasCode(error, 'corrupt') || hasCode(error, 'not-kept');
}

/** Whether an error of reading a blob concerns only that blob. */
export function isUnreadable(error: unknown): boolean {
  return isLost(error) || hasCode(error, 'unavailable');
}

/**
 * Declares the missing blobs of a metadata database lost, so that the nodes can take the metadata
 * without them. Returns a warning for each file that is known to be lost.
 *
 * @throws {QuorliteError} `unavailable` if a node that does not answer may have such a blob
 */
export async function settleLostFiles(
  metadata: MetadataPages,
  blobs: VolumeBlobs,
  pace: Pace,
): Promise<string[]> {
  const lost = new Set<InodeNumber>();
  for (const { ino, ref } of extentsIn(metadata, [])) {
    const isDoubtful = !blobs.has(ref) || (blobs.lost.has(ref.id) && !lost.has(ino));
    if (isDoubtful && !(await blobs.verify(ref, pace))) lost.add(ino);
    if (pace.isDue) await pace.pause();
  }
  if (lost.size === 0) return [];
  // A file that was deleted while it was open has no path.
  const paths = withMetadataSql(metadata, (run) =>
    [...lost].slice(0, NAMED_FILES_MAX).flatMap((ino) => run(PATH_OF_INODE, BigInt(ino)) ?? []),
  );
  const warnings = paths.map((hex) => {
    const path = JSON.stringify(Buffer.from(hex, 'hex').toString());
    return `${path} is damaged on all nodes, so reading it fails. Replace or delete the file`;
  });
  if (lost.size > NAMED_FILES_MAX)
    warnings.push(`${lost.size} files are damaged in all. "quorlite volume export" names each`);
  return warnings;
}
