/**
 * The database that has a volume's names, attributes and bytes. Its tables are:
 *
 * - `volume`: one `VolumeRow`.
 * - `inode`: the attributes of `stat`, with times in nanoseconds. With a `token`, a database has
 *   the content and the size, and `header` has bytes 18, 19, 24 to 27 and 92 to 95 of the file. The
 *   next tenure deletes an inode without links.
 * - `entry`: the names in each directory, as bytes.
 * - `block`: the parts of files. What is missing reads as zeros.
 * - `cut`: ranges of block ids that count as deleted. They are deleted before any other change.
 * - `token`: the databases that the volume has made or adopted. One that is `released` is due to be
 *   dropped. `holder` is the group that a tenure last found in place of the first.
 * - `position`: see `positions.ts`.
 * - `naming`: the database name of each path that has had one.
 * - `xattr`: all extended attributes of an inode. An ACL has the value that Linux gives it.
 *
 * `extents.ts`, `redo.ts`, `application-identity.ts` and `store/last-holder.ts` add further tables.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Value } from '../../base/pure/value.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import type { Row } from '../../cluster/catalog/records.ts';
import { type InodeNumber, ROOT, type StoredInode } from '../core/protocol.ts';
import { decodeXattrs, encodeXattrs, NO_XATTRS, type Xattrs } from '../core/xattrs.ts';

/** The version of `METADATA_TABLES`. A volume has it until it needs a further table. */
export const PLAIN_METADATA_FORMAT = 1;

/** Adds the table `xattr`. Release 0.5 would ignore the ACLs in that. */
const XATTR_METADATA_FORMAT = 2;

/** Adds the tables of `extents.ts`. */
export const BLOB_METADATA_FORMAT = 3;

/** The newest version, which adds the table of `redo.ts`. It need not have the tables of blobs. */
export const METADATA_FORMAT = 4;

/** A block fills four pages, and is small enough for SQL on the main thread. */
export const BLOCK_BYTES = 16_320;

/** The id of a block is its inode's number, followed by this many bits for its index. */
export const BLOCK_BITS = 24;

/** Creates the tables that are missing. */
export const METADATA_TABLES: readonly Change[] = [
  'TABLE IF NOT EXISTS volume (format INTEGER NOT NULL, id TEXT, fingerprint TEXT) STRICT',
  `TABLE IF NOT EXISTS inode (
  ino INTEGER PRIMARY KEY, mode INTEGER, uid INTEGER, gid INTEGER, links INTEGER, size INTEGER,
  device INTEGER, atime INTEGER, mtime INTEGER, ctime INTEGER, target BLOB, token TEXT, header BLOB
) STRICT`,
  'INDEX IF NOT EXISTS inode_without_links ON inode (ino) WHERE links = 0',
  'INDEX IF NOT EXISTS inode_by_token ON inode (token) WHERE token NOT NULL',
  `TABLE IF NOT EXISTS entry (
  parent INTEGER, name BLOB, ino INTEGER NOT NULL, PRIMARY KEY (parent, name)
) STRICT, WITHOUT ROWID`,
  'INDEX IF NOT EXISTS entry_by_inode ON entry (ino)',
  'TABLE IF NOT EXISTS block (id INTEGER PRIMARY KEY, data BLOB NOT NULL) STRICT',
  'TABLE IF NOT EXISTS cut (low INTEGER NOT NULL, high INTEGER NOT NULL) STRICT',
  `TABLE IF NOT EXISTS token (
  token TEXT PRIMARY KEY, released INTEGER, holder INTEGER
) STRICT, WITHOUT ROWID`,
  'TABLE IF NOT EXISTS position (token TEXT PRIMARY KEY, log_index INTEGER) STRICT, WITHOUT ROWID',
  'TABLE IF NOT EXISTS naming (path BLOB PRIMARY KEY, name TEXT UNIQUE) STRICT, WITHOUT ROWID',
].map((definition) => [`CREATE ${definition}`]);

/** Raises a volume to the format with extended attributes, unless it has that. */
export const ADD_XATTRS: readonly Change[] = [
  ['CREATE TABLE IF NOT EXISTS xattr (ino INTEGER PRIMARY KEY, data BLOB NOT NULL) STRICT'],
  [`UPDATE volume SET format = ${XATTR_METADATA_FORMAT} WHERE format = ${PLAIN_METADATA_FORMAT}`],
];

/** The row of `volume`. The id is null until the folder is moved in, whole. */
export interface VolumeRow {
  readonly format: number;
  readonly id: string | null;
  /** That of the folder that was moved in, or null if it had no files. */
  readonly fingerprint: string | null;
}

/** Returns the id of the block that has the byte at `position`. */
export function blockAt(ino: InodeNumber, position: number): bigint {
  return (BigInt(ino) << BigInt(BLOCK_BITS)) + BigInt(Math.floor(position / BLOCK_BYTES));
}

/** Returns the statement that stores an inode. */
export function storeInode(inode: StoredInode): Change {
  const { ino, mode, uid, gid, links, size, device, target, database } = inode;
  const values: Value[] = [ino, mode, uid, gid, links, size, device].map(BigInt);
  values.push(inode.atimeNs, inode.mtimeNs, inode.ctimeNs);
  values.push(target === null ? null : bytesOfName(target));
  values.push(database && database.token, database && database.header);
  return ['REPLACE INTO inode VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)', ...values];
}

/** Returns the statement that gives the top directory an owner. */
export function storeRootOwner({ uid, gid }: Pick<StoredInode, 'uid' | 'gid'>): Change {
  return [`UPDATE inode SET uid = ?, gid = ? WHERE ino = ${ROOT}`, BigInt(uid), BigInt(gid)];
}

/** Returns the statement that stores all extended attributes of an inode. */
export function storeXattrs(ino: InodeNumber, xattrs: Xattrs): Change {
  if (xattrs.size === 0) return ['DELETE FROM xattr WHERE ino = ?', BigInt(ino)];
  return ['REPLACE INTO xattr VALUES (?, ?)', BigInt(ino), encodeXattrs(xattrs)];
}

/** Returns SQL for the column `xattrs` in a query of `inode`. */
export function xattrsColumn(format: number): string {
  if (format === PLAIN_METADATA_FORMAT) return 'NULL AS xattrs';
  return '(SELECT data FROM xattr WHERE xattr.ino = inode.ino) AS xattrs';
}

/** Interprets that column. */
export function xattrsOf(row: Row): Xattrs {
  return row['xattrs'] === null ? NO_XATTRS : decodeXattrs(row['xattrs'] as Uint8Array);
}

/** Interprets a row of `inode`. */
export function inodeOf(row: Row): StoredInode {
  const token = row['token'] as string | null;
  return {
    ino: Number(row['ino']),
    mode: Number(row['mode']),
    uid: Number(row['uid']),
    gid: Number(row['gid']),
    links: Number(row['links']),
    size: Number(row['size']),
    device: Number(row['device']),
    atimeNs: BigInt(row['atime'] as number | bigint),
    mtimeNs: BigInt(row['mtime'] as number | bigint),
    ctimeNs: BigInt(row['ctime'] as number | bigint),
    target: row['target'] === null ? null : nameOfBytes(row['target']),
    database:
      token === null ? null : { token, header: new Uint8Array(row['header'] as Uint8Array) },
  };
}

/** Returns the bytes of a name or a path of the core, which need not be UTF-8. */
export function bytesOfName(name: string): Buffer {
  return Buffer.from(name, 'latin1');
}

/** Reverses `bytesOfName`. */
export function nameOfBytes(bytes: unknown): string {
  return Buffer.from(bytes as Uint8Array).toString('latin1');
}

/** Returns null before the folder has tables. @throws {QuorliteError} for a newer format */
export async function readVolumeRow(
  select: (sql: string) => Promise<readonly Row[]>,
): Promise<VolumeRow | null> {
  if ((await select("SELECT 1 FROM sqlite_schema WHERE name = 'volume'")).length === 0) return null;
  const row = (await select('SELECT * FROM volume'))[0] as unknown as VolumeRow;
  if (row.format <= METADATA_FORMAT) return row;
  const text = 'Cannot run the application: a newer release has written its volume';
  throw new QuorliteError('configuration', `${text}. Upgrade this node`);
}
