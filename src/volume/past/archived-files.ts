/** Gets the large files of a volume from an archive. A damaged one holds up no other. */

import { problemsOf } from '../../base/pure/problems/list.ts';
import { isTransient } from '../../base/system/failures.ts';
import type { ArchivedBlobs } from '../../cluster/archive/blobs/archived-blobs.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import type { BlobId } from '../../database/blobs/format.ts';
import { liveBlobsIn } from '../../database/blobs/rows.ts';
import { Pace } from '../../database/history/pace.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { ROOT } from '../core/protocol.ts';
import { type MetadataPages, MetadataSql } from './metadata-sql.ts';

/** Selects each path of the file that has extents in the blob ?1. */
const PATHS = `WITH RECURSIVE up(parent, path) AS (
    SELECT parent, name FROM blob CROSS JOIN entry USING (ino) WHERE id = ?1 AND live > 0
    UNION ALL SELECT entry.parent, name || '/' || path FROM up CROSS JOIN entry ON ino = up.parent)
  SELECT CAST(path AS TEXT) FROM up WHERE parent = ${ROOT}`;

/**
 * Downloads what this node lacks of a metadata database's blobs, or has damaged, and names the
 * files that stay unreadable. The other nodes fetch the blobs from this one, with the metadata.
 */
export async function fetchBlobs(
  parts: Parts,
  archived: ArchivedBlobs,
  { volume, pages }: { readonly volume: string; readonly pages: PageFile },
): Promise<void> {
  const { node, clock, scope, logger } = parts;
  const pace = new Pace(clock, scope.signal);
  const blobs = node.blobs.ofVolume(volume);
  const damaged = await archived.copyTo(blobs, liveBlobsIn(pages), pace);
  if (damaged.size === 0) return;
  // This stores the loss. If a node is silent, the check in the background does so later.
  for (const ref of liveBlobsIn(pages).filter(({ id }) => damaged.has(id)))
    if ((await blobs.verify(ref, pace).catch(scope.tolerate(isTransient))) === null) break;
  for (const { file, reason } of filesWithBlobs(pages, damaged)) {
    problemsOf(logger).raise({
      kind: 'restored-file-damaged',
      subject: volume,
      file: { volume, path: file },
      fields: { file, reason },
    });
    if (pace.isDue) await pace.pause();
  }
}

/**
 * Yields each file of a metadata database's state that has a damaged blob, with the reason of that
 * blob.
 */
export function* filesWithBlobs(
  pages: MetadataPages,
  damaged: ReadonlyMap<BlobId, string>,
): Generator<{ readonly file: string; readonly reason: string }> {
  if (damaged.size === 0) return;
  using sql = new MetadataSql(pages);
  if (sql.run("SELECT name FROM sqlite_schema WHERE name = 'blob'") === null) return;
  for (const [id, reason] of damaged)
    for (const file of sql.rows(PATHS, id)) yield { file, reason };
}
