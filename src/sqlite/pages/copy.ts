/**
 * Writes and opens snapshot files, which the code calls copies. A snapshot file contains the
 * database pages, followed by their checksums and metadata. Nodes with the same data produce
 * identical bytes. Standard SQLite can open the file.
 */
import type { DiskFile } from '../../base/disk/disk.ts';
import { parentOf } from '../../base/disk/replace-file.ts';
import type { Task } from '../../base/disk/task.ts';
import type { BaseFile } from './base-file.ts';
import { writePages } from './checkpoint.ts';
import { PageSums } from './page-sums.ts';
import { PieceWriter } from './piece-writer.ts';
import type { StatePlace } from './state-directory.ts';
import { readState, type StateMark, writeState } from './state-record.ts';
import { StoredPages } from './stored-pages.ts';

/** Describes a snapshot file that was written. */
export interface WrittenCopy {
  /** The Raft index of the last log entry that the snapshot includes. */
  readonly index: number;
  readonly bytes: number;
}

/** Durably writes a snapshot to a new file at `place.path`. Removes the file on failure. */
export function* writeCopy(place: StatePlace, pages: BaseFile, mark: StateMark): Task<WrittenCopy> {
  return yield* writeNew(place, mark.index, function* (writer) {
    const sums = new PageSums();
    yield* writePages(writer, sums, { pages, stamp: mark.index % 2 ** 32 }, 1);
    yield* writeState(writer, { mark, sums });
  });
}

/** Creates a file and calls `write` to fill it. Removes the file on failure. */
function* writeNew(
  { disk, clock, path }: StatePlace,
  index: number,
  write: (writer: PieceWriter) => Task<void>,
): Task<WrittenCopy> {
  const file = disk.open(path, 'create');
  let isComplete = false;
  try {
    const writer = new PieceWriter(file, clock);
    yield* write(writer);
    yield* writer.finish();
    yield (resume) => disk.syncDirectorySoon(parentOf(path), resume);
    isComplete = true;
    return { index, bytes: file.size() };
  } finally {
    file.close();
    if (!isComplete) disk.remove(path);
  }
}

/** A snapshot file that is open for reading. */
export interface OpenCopy {
  readonly mark: StateMark;
  /** The snapshot's database pages. Every read verifies the page's checksum. */
  readonly pages: BaseFile;
  readonly file: DiskFile;
}

/**
 * Opens the snapshot file at `path`. The caller must close the returned `file`.
 *
 * @throws {QuorliteError} `corrupt`, `wrong-version`
 */
export function* openCopy({ disk, clock, path }: StatePlace): Task<OpenCopy> {
  const file = disk.open(path, 'existing');
  try {
    const { mark, sums } = yield* readState(file, clock, { hasPages: true });
    return { mark, pages: new StoredPages(file, sums), file };
  } catch (error) {
    file.close();
    throw error;
  }
}
