/** The bytes in which a volume travels to `quorlite volume export`. */

import { assert } from '../../base/pure/assert.ts';
import { ByteWriter, encodeText } from '../../base/pure/bytes.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { isFilled } from '../../sqlite/pages/first-page.ts';
import { type DatabaseToken, type InodeNumber, PAGE_BYTES, PIECE_BYTES } from '../core/protocol.ts';
import { type BlobReader, contentsOf } from '../tables/extent-contents.ts';
import { isUnreadable } from './lost-files.ts';
import { extentsIn, type FileExtent } from './metadata-files.ts';
import type { MetadataPages } from './metadata-sql.ts';
import type { VolumeMoment } from './moment.ts';

/** Begins a part of a snapshot, as JSON after its length. The pages of each database follow. */
export interface SnapshotManifest {
  readonly version: number;
  /** The metadata database has the empty token. */
  readonly databases: readonly { readonly token: DatabaseToken; readonly bytes: number }[];
  /** Only in parts that follow the metadata database, file by file. */
  readonly content?: SnapshotContent;
  readonly isLast: boolean;
}

/** A part of an extent, whose bytes follow, or the reason why a file cannot be read. */
export type SnapshotContent = { readonly ino: InodeNumber } & (
  | { readonly kind: 'bytes'; readonly start: number; readonly bytes: number }
  | { readonly kind: 'lost'; readonly reason: string }
);

/** The newest version of that layout. Only a part with `content` has it. */
export const SNAPSHOT_VERSION = 2;

/** The version of the other parts, which release 0.5 reads. */
const DATABASES_VERSION = 1;

/** A database in a snapshot. */
export interface SnapshotDatabase {
  readonly token: DatabaseToken;
  readonly pageCount: number;
  readonly read: (first: number, count: number) => Uint8Array;
}

/** Yields one part of a snapshot. It leaves out the databases that are being filled. */
export function* piecesOf(all: readonly SnapshotDatabase[], isLast: boolean): Iterable<Uint8Array> {
  const whole = all.filter(isWhole);
  const databases = whole.map(({ token, pageCount }) => ({ token, bytes: pageCount * PAGE_BYTES }));
  yield encodeManifest({ version: DATABASES_VERSION, databases, isLast });
  for (const database of whole) yield* pagesOf(database);
}

/** Whether a database is not being filled. */
export function isWhole({ token, pageCount, read }: SnapshotDatabase): boolean {
  return token === '' || (pageCount > 0 && isFilled(read(1, 1)));
}

/** Lets SQL read a metadata database. */
export function metadataPagesOf({ pageCount, read }: SnapshotDatabase): MetadataPages {
  return {
    pageCount,
    view: (page) => Buffer.from(read(page, 1)),
    write: (page) => assert(false, () => `A query has written page ${page}`),
  };
}

/** Yields all pages of a database, in pieces. */
export function* pagesOf({ read, pageCount }: SnapshotDatabase): Generator<Uint8Array, undefined> {
  const step = PIECE_BYTES / PAGE_BYTES;
  for (let first = 1; first <= pageCount; first += step)
    yield read(first, Math.min(step, pageCount + 1 - first));
}

/** Yields the snapshot of an earlier moment. It rebuilds one SQLite file at a time. */
export async function* piecesOfMoment<G>(moment: VolumeMoment<G>): AsyncIterable<Uint8Array> {
  for (const [token, file] of moment.files) {
    const rebuilt = await moment.rebuild(file).catch(nullIf('corrupt'));
    // The receiver names each file whose database is missing.
    if (rebuilt === null) continue;
    using pages = rebuilt.pages;
    yield* piecesOf([databaseOf(token, pages)], false);
  }
  yield* piecesOf([databaseOf('', moment.metadata.pages)], false);
  yield* piecesOfExtents(extentsIn(moment.metadata.pages, moment.only), moment.blobs);
}

/** Yields the last parts of a snapshot. A file that cannot be read holds up no other. */
export async function* piecesOfExtents(
  extents: Iterable<FileExtent>,
  blobs: BlobReader,
): AsyncIterable<Uint8Array> {
  const partOf = (content: SnapshotContent): Uint8Array =>
    encodeManifest({ version: SNAPSHOT_VERSION, databases: [], content, isLast: false });
  let lost: InodeNumber | null = null;
  for (const extent of extents) {
    const { ino } = extent;
    if (ino === lost) continue;
    try {
      for await (const { start, bytes } of contentsOf(extent, blobs)) {
        yield partOf({ ino, kind: 'bytes', start, bytes: bytes.length });
        yield bytes;
      }
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      lost = ino;
      yield partOf({ ino, kind: 'lost', reason: messageOf(error) });
    }
  }
  yield* piecesOf([], true);
}

function encodeManifest(manifest: SnapshotManifest): Uint8Array {
  const text = encodeText(JSON.stringify(manifest));
  return new ByteWriter().u32(text.length).raw(text).view();
}

/** Returns a rebuilt state as a database of a snapshot. */
export function databaseOf(token: DatabaseToken, pages: PageFile): SnapshotDatabase {
  const read = (first: number, count: number): Uint8Array => {
    const bytes = Buffer.allocUnsafe(count * PAGE_BYTES);
    for (let at = 0; at < count; at++) pages.read(first + at, bytes, at * PAGE_BYTES);
    return bytes;
  };
  return { token, pageCount: pages.pageCount, read };
}
