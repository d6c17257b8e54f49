import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import type { Cancellation } from '../../base/disk/hash-file.ts';
import { runTask } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { writeCopy } from '../../sqlite/pages/copy.ts';
import { toPlain } from '../../sqlite/pages/first-page.ts';
import { KeptReplies } from './kept-replies.ts';
import { factsOf } from './metadata.ts';
import { FIRST_STATE } from './sequence.ts';
import { DATABASE_BYTES_MAX } from './size-limit.ts';

/** The first bytes of a SQLite file; see https://www.sqlite.org/fileformat.html. */
const MAGIC = Buffer.from('SQLite format 3\0');
const HEADER_BYTES = 100;
const PAGE_SIZE_AT = 16;
const RESERVED_AT = 20;
const COUNTER_AT = 24;
const PAGE_COUNT_AT = 28;
const ENCODING_AT = 56;
const VALID_FOR_AT = 92;

/** Options of `importFile`. */
export interface Import {
  readonly disk: Disk;
  readonly clock: Clock;
  /** Path of the SQLite file to import. */
  readonly from: string;
  /** Path of the snapshot file to create. A Raft group can start from it. */
  readonly to: string;
  /** The log index of the snapshot; the group's log continues after it. */
  readonly index: Index;
  /** The values of the replicated PRAGMAs, encoded by `packSettings`. */
  readonly settings: number;
  readonly cancellation: Cancellation;
}

/**
 * Converts a SQLite file to the initial snapshot of a Raft group.
 *
 * @throws {QuorliteError} `invalid-request` (passed to `done`) if the file is invalid or truncated,
 *   `too-large` if it exceeds the largest size of a database
 */
export function importFile(options: Import, done: (error: Error | null) => void): void {
  const { disk, clock, from, to: path, index, settings, cancellation } = options;
  let file: DiskFile;
  try {
    file = disk.open(from, 'existing');
  } catch (error) {
    done(QuorliteError.from(error, 'disk'));
    return;
  }
  let pages: PlainPages;
  try {
    pages = new PlainPages(file);
  } catch (error) {
    file.close();
    done(QuorliteError.from(error, 'disk'));
    return;
  }
  const clockMs = Math.floor(clock.calendar());
  // An imported file does not record which client requests were already executed. To avoid
  // executing a request twice, `KeptReplies(index)` rejects retries of requests that were first
  // sent before the import.
  const mark = { index, ...factsOf({ ...FIRST_STATE, clockMs, settings }, new KeptReplies(index)) };
  runTask(writeCopy({ disk, clock, path }, pages, mark), cancellation, ({ error }) => {
    file.close();
    done(error);
  });
}

/** The pages of a SQLite file that no other process is using. */
class PlainPages implements BaseFile {
  readonly pageCount: number;
  readonly #file: DiskFile;

  /** @throws {QuorliteError} `invalid-request` unless `file` is a complete, supported database */
  constructor(file: DiskFile) {
    const header = Buffer.alloc(HEADER_BYTES);
    const size = file.size();
    const isWhole = file.read(header, 0) === HEADER_BYTES;
    if (!isWhole || !header.subarray(0, MAGIC.length).equals(MAGIC)) {
      throw refused('it is not a SQLite database, or it is encrypted');
    }
    const pageBytes = header.readUInt16BE(PAGE_SIZE_AT);
    if (header[RESERVED_AT] !== 0) {
      throw refused(
        'its pages have bytes reserved for a SQLite extension, which is not supported. ' +
          'Load a SQL dump of the database instead',
      );
    }
    if (pageBytes !== PAGE_BYTES) {
      throw refused(
        `its page size is ${pageBytes === 1 ? 65_536 : pageBytes} bytes, but must be ` +
          `${PAGE_BYTES}. Change it with "sqlite3 FILE 'PRAGMA journal_mode=DELETE; PRAGMA ` +
          `page_size=${PAGE_BYTES}; VACUUM'"`,
      );
    }
    // The encoding is 1 for UTF-8, and 0 in an empty database.
    if (header.readUInt32BE(ENCODING_AT) > 1) {
      throw refused(
        'its text is UTF-16, but must be UTF-8. Load the output of "sqlite3 FILE .dump" instead',
      );
    }
    // Very old SQLite versions did not update the page count in the header. The count is valid only
    // if the header's "change counter" equals its "version-valid-for" number. Otherwise, compute
    // the page count from the file size.
    const isValid = header.readUInt32BE(COUNTER_AT) === header.readUInt32BE(VALID_FOR_AT);
    const pageCount = isValid ? header.readUInt32BE(PAGE_COUNT_AT) : size / PAGE_BYTES;
    if (pageCount === 0 || !Number.isInteger(pageCount) || size < pageCount * PAGE_BYTES) {
      throw refused(
        `it is truncated. It has ${size} bytes instead of ${Math.ceil(pageCount) * PAGE_BYTES}`,
      );
    }
    if (pageCount * PAGE_BYTES > DATABASE_BYTES_MAX) {
      throw new QuorliteError(
        'too-large',
        `Cannot load the file: it has ${pageCount * PAGE_BYTES} bytes, and a database can have ` +
          `at most ${DATABASE_BYTES_MAX / 2 ** 30} GiB. Run VACUUM on it, or split it`,
      );
    }
    this.pageCount = pageCount;
    this.#file = file;
  }

  read(page: number, into: Uint8Array, at: number): void {
    const bytes = into.subarray(at, at + PAGE_BYTES);
    this.#file.read(bytes, (page - 1) * PAGE_BYTES);
    if (page === 1) toPlain(bytes, false);
  }
}

function refused(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot load the file: ${reason}`);
}
