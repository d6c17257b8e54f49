/** Reads one moment of a volume as a folder that can be moved into another volume. */

import { must } from '../../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { nullIf } from '../../../base/system/failures.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import type { Pace } from '../../../database/history/pace.ts';
import { freePagesIn, isFilled } from '../../../sqlite/pages/first-page.ts';
import { MODE } from '../../core/inode.ts';
import {
  type DatabaseLink,
  type DatabaseToken,
  PAGE_BYTES,
  PIECE_BYTES,
  type StoredEntry,
  type StoredInode,
} from '../../core/protocol.ts';
import { JOURNAL_END_BYTES, restoreHeader, superJournalIn } from '../../core/sqlite-format.ts';
import { pageCountOf, type PastRecord } from '../../past/from-history.ts';
import { isLost } from '../../past/lost-files.ts';
import { extentsIn, filesIn } from '../../past/metadata-files.ts';
import { type MetadataPages, MetadataSql } from '../../past/metadata-sql.ts';
import type { VolumeMoment } from '../../past/moment.ts';
import { databaseOf, type SnapshotDatabase } from '../../past/snapshot-bytes.ts';
import type { ContentSize } from '../../tables/content-size.ts';
import type { BlobReader } from '../../tables/extent-contents.ts';
import { type SourceEntry, UnreadableFile } from '../../tables/local-folder.ts';
import { bytesOfName } from '../../tables/metadata-schema.ts';
import { type FileRange, type MetadataReader, MetadataTable } from '../../tables/metadata-table.ts';

/** The parts of a volume at one moment. */
export interface VolumeImage {
  readonly metadata: MetadataPages;
  /** The pages of all SQLite files. */
  readonly filePages: number;
  readonly blobs: BlobReader;
  /** Returns null if the database is missing or damaged. Call it once for each. */
  readonly open: (token: DatabaseToken) => Promise<(SnapshotDatabase & Disposable) | null>;
}

/** An entry with its whole path. */
type Found = Omit<StoredEntry, 'name'> & { readonly path: string };

/** A tenure deletes the blocks that are cut off before it reads any. */
const HIDE_CUT = `CREATE TEMP VIEW block AS SELECT * FROM main.block
  WHERE NOT EXISTS (SELECT 1 FROM cut WHERE id BETWEEN low AND high)`;

/** Returns the image of an earlier moment. It rebuilds one SQLite file at a time. */
export async function imageOf(
  parts: Parts,
  moment: VolumeMoment<PastRecord>,
): Promise<VolumeImage> {
  let filePages = 0;
  for (const file of moment.files.values())
    filePages += (await pageCountOf(parts, file).catch(nullIf('corrupt'))) ?? 0;
  const open: VolumeImage['open'] = async (token) => {
    const file = moment.files.get(token);
    if (file === undefined) return null;
    const rebuilt = await moment.rebuild(file).catch(nullIf('corrupt'));
    if (rebuilt === null) return null;
    const { pages } = rebuilt;
    return { ...databaseOf(token, pages), [Symbol.dispose]: () => pages[Symbol.dispose]() };
  };
  return { metadata: moment.metadata.pages, filePages, blobs: moment.blobs, open };
}

/** Returns the size of what a fork writes. */
export async function sizeOfImage(
  { metadata, filePages }: VolumeImage,
  pace: Pace,
): Promise<ContentSize> {
  let blobBytes = 0;
  for (const { start, stop } of extentsIn(metadata, [])) {
    blobBytes += stop - start;
    if (pace.isDue) await pace.pause();
  }
  const metadataPages =
    metadata.pageCount === 0 ? 0 : metadata.pageCount - freePagesIn(metadata.view(1));
  return { blobBytes, pageBytes: (metadataPages + filePages) * PAGE_BYTES };
}

/** Yields each directory before its entries. Reading a damaged file throws `UnreadableFile`. */
export async function* entriesIn(image: VolumeImage, pace: Pace): AsyncIterable<SourceEntry> {
  if (filesIn(image.metadata, []) === null)
    throw new QuorliteError('invalid-request', 'its files are still being moved in');
  using sql = new MetadataSql(image.metadata);
  sql.run(HIDE_CUT);
  const table = await MetadataTable.reader(
    async (...query) => {
      if (pace.isDue) await pace.pause();
      return sql.select(...query);
    },
    { read: (...range) => image.blobs.read(...range).catch(asUnreadable) },
  );
  const { root, rootXattrs } = await table.summary();
  const top = { path: '', inode: root, xattrs: rootXattrs };
  // Databases come first, because a snapshot keeps their old pages until they are read.
  for await (const found of walk(table, top)) {
    const { database } = found.inode;
    if (database !== null) yield entryOf(found, () => pagesOf(image, database));
    else if (isDirectory(found.inode)) yield entryOf(found, () => bytesOf(table, found.inode));
  }
  for await (const found of walk(table, top)) {
    if (found.inode.database !== null || isDirectory(found.inode)) continue;
    // An unreadable journal fails again when it is copied.
    const size = await detachedSize(table, sql, found).catch(
      nullIf((error) => error instanceof UnreadableFile),
    );
    const inode = { ...found.inode, size: size ?? found.inode.size };
    yield entryOf({ ...found, inode }, () => bytesOf(table, inode));
  }
}

async function* walk(table: MetadataReader, found: Found): AsyncIterable<Found> {
  yield found;
  let after = '';
  let hasMore = isDirectory(found.inode);
  while (hasMore) {
    const listed = await table.list({ kind: 'list', ino: found.inode.ino, after });
    for (const { name, ...entry } of listed.entries) {
      yield* walk(table, { ...entry, path: found.path === '' ? name : `${found.path}/${name}` });
      after = name;
    }
    hasMore = listed.hasMore;
  }
}

function entryOf({ path, inode, xattrs }: Found, read: SourceEntry['read']): SourceEntry {
  const isDatabase = inode.database !== null;
  const identity = inode.links > 1 && !isDirectory(inode) ? String(inode.ino) : null;
  return { path, attributes: inode, xattrs, identity, isDatabase, isSqlite: isDatabase, read };
}

async function* pagesOf(
  image: VolumeImage,
  { token, header }: DatabaseLink,
): AsyncIterable<Uint8Array> {
  using database = await image.open(token);
  if (database === null || database.pageCount === 0 || !isFilled(database.read(1, 1)))
    throw new UnreadableFile('its database is missing or damaged');
  const step = PIECE_BYTES / PAGE_BYTES;
  for (let first = 1; first <= database.pageCount; first += step) {
    const data = database.read(first, Math.min(step, database.pageCount + 1 - first));
    if (first === 1) restoreHeader(data, header);
    yield data;
  }
}

async function* bytesOf(
  table: MetadataReader,
  { ino, size }: StoredInode,
): AsyncIterable<Uint8Array> {
  for (let position = 0; position < size; position += PIECE_BYTES)
    yield await readRange(table, { ino, position, length: Math.min(PIECE_BYTES, size - position) });
}

/**
 * The journal of an undecided commit over several files names its super-journal by a path in the
 * original volume. Without its last byte it is an ordinary one, which SQLite rolls back.
 */
async function detachedSize(
  table: MetadataReader,
  sql: MetadataSql,
  found: Found,
): Promise<number> {
  const { ino, size } = found.inode;
  if (!found.path.endsWith('-journal') || size === 0) return size;
  const length = Math.min(size, JOURNAL_END_BYTES);
  const name = superJournalIn(await readRange(table, { ino, position: size - length, length }));
  if (name === null) return size;
  const isDecided = sql.run('SELECT name FROM entry WHERE name = ?', bytesOfName(name)) === null;
  return isDecided ? size : size - 1;
}

async function readRange(table: MetadataReader, range: FileRange): Promise<Uint8Array> {
  return must(await table.read(range), () => 'A reader throws for a blob that it cannot read');
}

/** A fork is final, so it fails for a file that a silent node may have. */
function asUnreadable(cause: unknown): never {
  throw isLost(cause) ? new UnreadableFile(messageOf(cause), { cause }) : cause;
}

function isDirectory({ mode }: StoredInode): boolean {
  return (mode & MODE.type) === MODE.directory;
}
