/** The bytes in which a volume travels to `quorlite volume export`. */

import { ByteWriter, encodeText } from '../../base/pure/bytes.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { isFilled } from '../../sqlite/pages/first-page.ts';
import { type DatabaseToken, PAGE_BYTES, PIECE_BYTES } from '../../volume/core/protocol.ts';
import type { VolumeMoment } from './past/moment.ts';

/** Begins a part of a snapshot, as JSON after its length. The pages of each database follow. */
export interface SnapshotManifest {
  readonly version: typeof SNAPSHOT_VERSION;
  /** The folder's database has the empty token. */
  readonly databases: readonly { readonly token: DatabaseToken; readonly bytes: number }[];
  readonly isLast: boolean;
}

/** The version of that layout. */
export const SNAPSHOT_VERSION = 1;

/** A database in a snapshot. */
export interface SnapshotDatabase {
  readonly token: DatabaseToken;
  readonly pageCount: number;
  readonly read: (first: number, count: number) => Uint8Array;
}

/** Yields one part of a snapshot. It leaves out the databases that are being filled. */
export function* piecesOf(all: readonly SnapshotDatabase[], isLast: boolean): Iterable<Uint8Array> {
  const whole = all.filter(
    ({ token, pageCount, read }) => token === '' || (pageCount > 0 && isFilled(read(1, 1))),
  );
  const databases = whole.map(({ token, pageCount }) => ({ token, bytes: pageCount * PAGE_BYTES }));
  const manifest: SnapshotManifest = { version: SNAPSHOT_VERSION, databases, isLast };
  const text = encodeText(JSON.stringify(manifest));
  const step = PIECE_BYTES / PAGE_BYTES;
  yield new ByteWriter().u32(text.length).raw(text).view();
  for (const { read, pageCount } of whole)
    for (let first = 1; first <= pageCount; first += step)
      yield read(first, Math.min(step, pageCount + 1 - first));
}

/** Yields the snapshot of an earlier moment. It rebuilds one SQLite file at a time. */
export async function* piecesOfMoment<G>(moment: VolumeMoment<G>): AsyncIterable<Uint8Array> {
  for (const [token, file] of moment.files) {
    using pages = (await moment.rebuild(file)).pages;
    yield* piecesOf([databaseOf(token, pages)], false);
  }
  yield* piecesOf([databaseOf('', moment.folder.pages)], true);
}

function databaseOf(token: DatabaseToken, pages: PageFile): SnapshotDatabase {
  const read = (first: number, count: number): Uint8Array => {
    const bytes = Buffer.allocUnsafe(count * PAGE_BYTES);
    for (let at = 0; at < count; at++) pages.read(first + at, bytes, at * PAGE_BYTES);
    return bytes;
  };
  return { token, pageCount: pages.pageCount, read };
}
