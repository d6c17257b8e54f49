/** Lists the SQLite files and the extents that a state of a metadata database names. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { BlobRef } from '../../database/blobs/format.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { type DatabaseToken, type Extent, type InodeNumber, ROOT } from '../core/protocol.ts';
import { HAS_BLOBS } from '../tables/extents.ts';
import { METADATA_FORMAT } from '../tables/metadata-schema.ts';
import type { VolumePath } from '../tables/volume-path.ts';
import { type MetadataPages, MetadataSql, withMetadataSql } from './metadata-sql.ts';

/** A SQLite file, as a state of the metadata database has it. */
export interface MetadataFile {
  readonly token: DatabaseToken;
  /** The last part of one of its paths, for messages. */
  readonly name: string;
  /** Null until the first tenure has stored it. */
  readonly position: Index | null;
  /** Whether the file is at or below the path that was asked for. */
  readonly isWanted: boolean;
}

/** An extent of the file `ino`. */
export interface FileExtent extends Extent {
  readonly ino: InodeNumber;
}

/**
 * Defines the table `wanted`, with the inodes at and below the `VolumePath` ?1 in JSON. A file
 * comes with its journal and its WAL.
 */
const WITH_WANTED = `WITH RECURSIVE suffix(text) AS (VALUES (''), ('-journal'), ('-wal')),
  way(depth, ino) AS (SELECT 0, ${ROOT}
    UNION ALL SELECT depth + 1, entry.ino FROM way
    CROSS JOIN suffix ON text = '' OR depth + 1 = json_array_length(?1)
    CROSS JOIN entry ON parent = way.ino AND name = CAST((?1 ->> depth) || text AS BLOB)),
  wanted(ino) AS (SELECT ino FROM way WHERE depth = json_array_length(?1)
    UNION ALL SELECT entry.ino FROM wanted JOIN entry ON parent = wanted.ino)`;

/** Leaves out the files whose databases the cluster lacked at the time. */
const FILES = `${WITH_WANTED} SELECT json_group_array(json_array(inode.token,
    hex((SELECT name FROM entry WHERE entry.ino = inode.ino)), log_index,
    CASE ?1 WHEN '[]' THEN 1 ELSE ino IN wanted END))
  FROM inode LEFT JOIN position USING (token)
  WHERE inode.token NOT NULL AND (position.token IS NULL OR log_index NOT NULL)`;

/** Selects each `FileExtent` as JSON. */
export const ALL_EXTENTS = `SELECT json_object('ino', extent.ino, 'start', start, 'stop', stop,
    'offset', offset, 'ref', json_object('id', id, 'length', length, 'sum', sum))
  FROM extent CROSS JOIN blob ON id = extent.blob`;

const IN_ORDER = 'ORDER BY extent.ino, start';

const WANTED_EXTENTS = `${WITH_WANTED} ${ALL_EXTENTS} WHERE extent.ino IN wanted ${IN_ORDER}`;

type FileRow = [token: DatabaseToken, hexName: string, position: Index | null, wanted: 0 | 1];

/** Returns null if the folder had not been moved in. @throws {QuorliteError} `wrong-version` */
export function filesIn(pages: MetadataPages, only: VolumePath): MetadataFile[] | null {
  return withMetadataSql(pages, (run) => {
    if (run("SELECT name FROM sqlite_schema WHERE name = 'volume'") === null) return null;
    const format = run('SELECT CAST(format AS TEXT) FROM volume WHERE id NOT NULL');
    if (format === null) return null;
    checkMetadataFormat(Number(format));
    const rows = JSON.parse(String(run(FILES, JSON.stringify(only)))) as FileRow[];
    return rows.map(([token, hexName, position, wanted]) => ({
      token,
      name: Buffer.from(hexName, 'hex').toString(),
      position,
      isWanted: wanted === 1,
    }));
  });
}

/** @throws {QuorliteError} `wrong-version` if this release cannot read the format */
export function checkMetadataFormat(format: number): void {
  if (format > METADATA_FORMAT)
    throw new QuorliteError('wrong-version', 'a newer release has written the volume');
}

/** Yields the extents at and below a path, file by file. */
export function* extentsIn(pages: MetadataPages, only: VolumePath): Generator<FileExtent> {
  using sql = new MetadataSql(pages);
  if (sql.run(HAS_BLOBS) === null) return;
  const rows =
    only.length === 0
      ? sql.rows(`${ALL_EXTENTS} ${IN_ORDER}`)
      : sql.rows(WANTED_EXTENTS, JSON.stringify(only));
  for (const row of rows) yield JSON.parse(row) as FileExtent;
}

/** Yields the blob of each of those extents. */
export function blobsIn(pages: MetadataPages, only: VolumePath): Iterable<BlobRef> {
  return extentsIn(pages, only).map(({ ref }) => ref);
}
