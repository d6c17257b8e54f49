import { QuorliteError } from '../../base/pure/errors.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { BaseFile } from '../../sqlite/pages/base-file.ts';
import { integerIn, recordsIn, rootPageOf, textIn } from '../history/table-records.ts';
import { BLOB_BYTES_MAX, type BlobRef, isBlobId } from './format.ts';

/** A row of the table `blob` in a folder's database. */
export interface BlobRow extends BlobRef {
  /** How many of its bytes are in extents. A blob without any is *dead*, and stays so. */
  readonly live: number;
  /** A log index before its first extent. */
  readonly born: Index;
  /** A log index from which on it is dead, or null if that is not noted yet. */
  readonly died: Index | null;
}

/**
 * Yields the blobs that a state of a folder's database lists. It reads the pages without SQLite,
 * so that the caller can pause after any row.
 *
 * @throws {QuorliteError} `corrupt`, and what `pages` throws
 */
export function* blobRowsIn(pages: BaseFile): Generator<BlobRow> {
  const root = rootPageOf(pages, 'blob');
  if (root === null) return;
  for (const [id, length, sum, live, born, died] of recordsIn(pages, root)) {
    const row = {
      id: textIn(id),
      length: Number(integerIn(length)),
      sum: Number(integerIn(sum)),
      live: Number(integerIn(live)),
      born: Number(integerIn(born)),
      died: integerIn(died),
    };
    if (!isBlobId(row.id) || row.length <= 0 || row.length > BLOB_BYTES_MAX)
      throw new QuorliteError('corrupt', 'the list of blobs has a malformed row');
    yield row;
  }
}

/** Like `blobRowsIn`, for the blobs in which that state has extents. */
export function liveBlobsIn(pages: BaseFile): IteratorObject<BlobRow> {
  return blobRowsIn(pages).filter(({ live }) => live > 0);
}
