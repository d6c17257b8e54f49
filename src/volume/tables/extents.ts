/**
 * The tables that say which bytes of a file are in which blob. An *extent* covers the blocks below
 * it, and any later write or cut first takes its range out of the extents.
 */

import type { Change } from '../../cluster/catalog/ask.ts';
import type { Row } from '../../cluster/catalog/records.ts';
import type { BlobId, BlobRef } from '../../database/blobs/format.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Extent, InodeNumber } from '../core/protocol.ts';
import { ADD_XATTRS, BLOB_METADATA_FORMAT } from './metadata-schema.ts';

/** Puts a range of a file into a blob. Without a blob, it only takes the range out of others. */
export type ExtentChange = readonly [
  ino: InodeNumber,
  start: number,
  stop: number,
  blob: BlobId | null,
  offset: number,
];

/** Whether a row of `blob` is less than half live, so that rewriting the rest pays. */
export const IS_SPARSE = 'live > 0 AND live * 2 < length';

const IS_NEWLY_DEAD = 'live = 0 AND died IS NULL';

/** Selects the last extent of the changed file that begins before a position. */
const lastBefore = (position: string): string => `ino = new.ino AND
    start = (SELECT max(start) FROM extent WHERE ino = new.ino AND start < ${position})`;

/**
 * `database/blobs/rows.ts` reads the first six columns of `blob` by their order. `sum` is the
 * checksum of the blob's tail, and `live` the bytes in its extents. `born` is a log index before
 * its first extent, and `died` one after its last, or null until a later transaction notes that.
 */
const DEFINITIONS = [
  `TABLE blob (
  id TEXT PRIMARY KEY, length INTEGER, sum INTEGER, live INTEGER, born INTEGER, died INTEGER,
  ino INTEGER
) STRICT`,
  'INDEX blob_by_death ON blob (died) WHERE live = 0',
  `INDEX sparse_blob ON blob (id) WHERE ${IS_SPARSE}`,
  `TABLE extent (
  ino INTEGER, start INTEGER, stop INTEGER, blob TEXT, offset INTEGER, PRIMARY KEY (ino, start)
) STRICT, WITHOUT ROWID`,
  `TRIGGER extent_added AFTER INSERT ON extent BEGIN
  UPDATE blob SET live = live + new.stop - new.start WHERE id = new.blob;
END`,
  `TRIGGER extent_resized AFTER UPDATE OF stop ON extent BEGIN
  UPDATE blob SET live = live + new.stop - old.stop WHERE id = new.blob;
END`,
  `TRIGGER extent_removed AFTER DELETE ON extent BEGIN
  UPDATE blob SET live = live - old.stop + old.start WHERE id = old.blob;
END`,
  'VIEW extent_change AS SELECT * FROM extent WHERE false',
  // The steps keep what lies behind the range, clear the range, and then extend or add an extent.
  `TRIGGER extent_changed INSTEAD OF INSERT ON extent_change BEGIN
  INSERT INTO extent SELECT ino, new.stop, stop, blob, offset + new.stop - start FROM extent
    WHERE ${lastBefore('new.stop')} AND stop > new.stop;
  DELETE FROM extent WHERE ino = new.ino AND start >= new.start AND start < new.stop;
  UPDATE extent SET stop = new.start WHERE ${lastBefore('new.start')} AND stop > new.start;
  UPDATE extent SET stop = new.stop WHERE ${lastBefore('new.start')}
    AND stop = new.start AND blob = new.blob AND offset + stop - start = new.offset;
  INSERT INTO extent SELECT new.ino, new.start, new.stop, new.blob, new.offset
    WHERE new.blob NOT NULL AND changes() = 0;
END`,
];

/** Raises a volume to the format with blobs. */
export const ADD_BLOBS: readonly Change[] = [
  ...ADD_XATTRS,
  ...DEFINITIONS.map((definition): Change => [`CREATE ${definition}`]),
  [`UPDATE volume SET format = max(format, ${BLOB_METADATA_FORMAT})`],
];

/** Selects a row if the volume has those tables. */
export const HAS_BLOBS = "SELECT name FROM sqlite_schema WHERE name = 'extent'";

/** Removes the tables of that format. The caller lowers the format. */
export const DROP_BLOBS: readonly Change[] = [
  ['DROP VIEW IF EXISTS extent_change'],
  ['DROP TABLE IF EXISTS extent'],
  ['DROP TABLE IF EXISTS blob'],
];

/** Selects the extents of the inode ?1 that overlap the bytes from ?2 up to ?3. */
export const EXTENTS = `SELECT start, stop, offset, id, length, sum
  FROM extent CROSS JOIN blob ON id = extent.blob
  WHERE extent.ino = ?1 AND stop > ?2 AND start < ?3
  AND start >= ifnull((SELECT max(start) FROM extent WHERE ino = ?1 AND start <= ?2), 0)`;

/** Returns one row, which says whether blobs have died unnoted, and whether any is sparse. */
export const UNTIDY_BLOBS: Change = [
  `SELECT EXISTS (SELECT 1 FROM blob WHERE ${IS_NEWLY_DEAD}) AS hasDead,
    EXISTS (SELECT 1 FROM blob WHERE ${IS_SPARSE}) AS hasSparse`,
];

/** Interprets a row of `EXTENTS`. */
export function extentOf(row: Row): Extent {
  return {
    start: Number(row['start']),
    stop: Number(row['stop']),
    offset: Number(row['offset']),
    ref: { id: String(row['id']), length: Number(row['length']), sum: Number(row['sum']) },
  };
}

/** Notes the deaths in earlier transactions, all of which `index` must include. */
export function noteDeaths(index: Index): Change {
  return [`UPDATE blob SET died = ? WHERE ${IS_NEWLY_DEAD}`, BigInt(index)];
}

/** Stores the lengths of blobs, after the log index `born`. */
export function storeBlobs(
  blobs: readonly (BlobRef & { readonly ino: InodeNumber })[],
  born: Index,
): Change {
  return [
    `INSERT INTO blob SELECT value ->> 0, value ->> 1, value ->> 2, 0, ?2, NULL, value ->> 3
     FROM json_each(?1) WHERE true
     ON CONFLICT DO UPDATE SET length = excluded.length, sum = excluded.sum`,
    JSON.stringify(blobs.map(({ id, length, sum, ino }) => [id, length, sum, ino])),
    BigInt(born),
  ];
}

/** Makes changes in their order. One statement has all, because a reply must be short. */
export function changeExtents(changes: readonly ExtentChange[]): Change {
  return [
    `INSERT INTO extent_change
     SELECT value ->> 0, value ->> 1, value ->> 2, value ->> 3, value ->> 4 FROM json_each(?)`,
    JSON.stringify(changes),
  ];
}
