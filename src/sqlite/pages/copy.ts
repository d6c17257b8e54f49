/**
 * Writes and opens snapshot files, which the code calls copies. A snapshot file contains the
 * database pages, followed by their checksums and metadata. Nodes with the same data produce
 * identical bytes. Standard SQLite can open the file.
 */
import { accountOf } from '../../base/disk/account.ts';
import type { DiskFile } from '../../base/disk/disk.ts';
import { parentOf } from '../../base/disk/replace-file.ts';
import { directorySynced, pause, type Task } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { type BaseFile, PAGE_BYTES } from './base-file.ts';
import { writePages } from './checkpoint.ts';
import { toDisk } from './first-page.ts';
import { pageChecksum } from './page-checksum.ts';
import { PageSums } from './page-sums.ts';
import { PieceWriter } from './piece-writer.ts';
import { ReadAhead } from './read-ahead.ts';
import type { StatePlace } from './state-directory.ts';
import { readState, type StateMark, writeState } from './state-record.ts';
import { StoredPages } from './stored-pages.ts';

/** Pages that are read in one turn of the event loop. */
const PAGES_PER_TURN = 256;

/** Describes a snapshot file that was written. */
export interface WrittenSnapshotFile {
  /** The Raft index of the last log entry that the snapshot includes. */
  readonly index: number;
  readonly bytes: number;
}

/**
 * Durably writes a snapshot to a new file at `place.path`. Removes the file on failure.
 *
 * @throws {QuorliteError} `disk-full` if the account has no room for it
 */
export function* writeCopy(
  place: StatePlace,
  pages: BaseFile,
  mark: StateMark,
): Task<WrittenSnapshotFile> {
  const bytes = pages.pageCount * PAGE_BYTES;
  using room = accountOf(place.disk).reserve(parentOf(place.path), bytes, 'copy');
  return yield* writeNew(place, mark.index, function* (writer) {
    writer.onWritten = (writtenBytes) => room.onWritten(writtenBytes);
    const sums = new PageSums();
    yield* writePages(writer, sums, { pages, stamp: stampOf(mark) });
    yield* writeState(writer, { mark, sums });
  });
}

/** A temporary file, which has `pages` from its start. Only its first page may differ from them. */
export interface TemporaryPages {
  readonly path: string;
  readonly file: DiskFile;
  readonly pages: BaseFile;
}

/**
 * Like `writeCopy`, but adds the trailer to `source` and renames it, so the pages are not written
 * again. `source` is useless afterwards. The caller must close it, and remove it if it exists.
 */
export function* turnIntoCopy(
  place: StatePlace,
  source: TemporaryPages,
  mark: StateMark,
): Task<void> {
  const { disk, clock, path } = place;
  const { file, pages } = source;
  const pagesBytes = pages.pageCount * PAGE_BYTES;
  // The trailer must follow the last page, and end the file.
  if (file.size() !== pagesBytes) {
    yield* writeCopy(place, pages, mark);
    return;
  }
  const sums = new PageSums();
  sums.pageCount = pages.pageCount;
  yield* readPages(pages, clock, (page, bytes) => {
    sums.set(page, pageChecksum(bytes));
    if (page !== 1) return;
    sums.firstPage = toDisk(bytes, stampOf(mark));
    file.write(bytes, 0);
  });
  const writer = new PieceWriter(file, clock, pagesBytes);
  yield* writeState(writer, { mark, sums });
  yield* writer.finish();
  disk.rename(source.path, path);
  yield directorySynced(disk, parentOf(path));
}

/** Returns the stamp of a snapshot. It is the same on all nodes. */
export function stampOf({ index }: StateMark): number {
  return index % 2 ** 32;
}

/** Passes each page to `take`, which may change the bytes but not keep them. */
export function* readPages(
  pages: BaseFile,
  clock: Clock,
  take: (page: number, bytes: Uint8Array) => void,
): Task<void> {
  const bytes = new Uint8Array(PAGE_BYTES);
  for (let page = 1; page <= pages.pageCount; page++) {
    pages.read(page, bytes, 0);
    take(page, bytes);
    if (page % PAGES_PER_TURN === 0) yield pause(clock);
  }
}

/** Creates a file and calls `write` to fill it. Removes the file on failure. */
function* writeNew(
  { disk, clock, path }: StatePlace,
  index: number,
  write: (writer: PieceWriter) => Task<void>,
): Task<WrittenSnapshotFile> {
  const file = disk.open(path, 'create');
  let isComplete = false;
  try {
    const writer = new PieceWriter(file, clock);
    yield* write(writer);
    yield* writer.finish();
    yield directorySynced(disk, parentOf(path));
    isComplete = true;
    return { index, bytes: file.size() };
  } finally {
    file.close();
    if (!isComplete) disk.remove(path);
  }
}

/** A snapshot file that is open for reading. */
export interface SnapshotFile {
  readonly path: string;
  readonly mark: StateMark;
  readonly sums: PageSums;
  /** The snapshot's database pages. Every read verifies the page's checksum. */
  readonly pages: BaseFile;
  readonly file: DiskFile;
}

/**
 * Opens the snapshot file at `path`. The caller must close the returned `file`.
 *
 * @throws {QuorliteError} `corrupt`, `wrong-version`
 */
export function* openCopy({ disk, clock, path }: StatePlace): Task<SnapshotFile> {
  const file = disk.open(path, 'existing');
  try {
    const { mark, sums } = yield* readState(file, clock, { hasPages: true });
    return { path, mark, sums, pages: new StoredPages(new ReadAhead(file, sums), sums), file };
  } catch (error) {
    file.close();
    throw error;
  }
}
