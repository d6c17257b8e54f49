import type { DiskFile } from '../../base/disk/disk.ts';
import { pause, synced, type Task } from '../../base/disk/task.ts';
/**
 * The steps of a checkpoint, which saves changed database pages to disk. The changes are first
 * written and synced without overwriting any old data. A single file rename then commits them. The
 * steps after the rename are safe to repeat after a crash. docs/internals/state.md lists the steps
 * and the effect of a crash at each.
 */
import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { type BaseFile, PAGE_BYTES } from './base-file.ts';
import type { FileTail } from './file-tail.ts';
import { toDisk } from './first-page.ts';
import { pageChecksum } from './page-checksum.ts';
import { PageSums } from './page-sums.ts';
import { PieceWriter, SYNC_EVERY_BYTES } from './piece-writer.ts';
import { WalReader, WalWriter } from './sqlite-wal.ts';

/** Pages moved from `main.db-wal` into `main.db` in one turn of the event loop. */
const PAGES_PER_TURN = 64;

/** The number of event loop turns between syncs of `main.db` while pages are copied into it. */
const TURNS_PER_SYNC = SYNC_EVERY_BYTES / PAGE_BYTES / PAGES_PER_TURN;

/** Number of checksums copied per turn of the event loop. Together they occupy one megabyte. */
const SUMS_PER_TURN = 2 ** 18;

/** The database content that a checkpoint writes. */
export interface NextState {
  readonly pages: BaseFile;
  /** A number that identifies the checkpoint. It is stored in page 1 and in the WAL header. */
  readonly stamp: number;
}

/** `main.db` and the checksums of its pages. */
export interface LiveFile {
  readonly main: DiskFile;
  readonly sums: PageSums;
}

/**
 * Writes the changed pages to the new WAL file `log`, and returns the new page checksums. `numbers`
 * is the result of `overwrittenPages`, in any order that begins with page 1.
 *
 * If the database has grown, the added pages are appended directly to `main.db` instead. That is
 * safe because no reader uses that part of the file yet. Those that `tail` has are only synced.
 */
export function* writeChanges(
  log: PieceWriter,
  { pages, stamp }: NextState,
  numbers: readonly number[],
  { main, sums, tail }: LiveFile & { readonly tail: FileTail },
): Task<PageSums> {
  const common = Math.min(sums.pageCount, pages.pageCount);
  const next = yield* copySums(sums, common, log.clock);
  const wal = new WalWriter(log, stamp);
  for (const page of numbers) {
    pages.read(page, wal.page, 0);
    next.set(page, pageChecksum(wal.page));
    if (page === 1) next.firstPage = toDisk(wal.page, stamp);
    wal.append(page, page === numbers.at(-1) ? pages.pageCount : 0);
    if (log.isFull) yield* log.flush();
  }
  if (pages.pageCount > common) {
    const end = new PieceWriter(main, log.clock, common * PAGE_BYTES);
    for (let page = common + 1; page <= pages.pageCount; page++) {
      if (tail.isWritten(page)) {
        next.set(page, sums.get(page));
        yield* end.skip(PAGE_BYTES);
        continue;
      }
      pages.read(page, wal.page, 0);
      next.set(page, pageChecksum(wal.page));
      end.append(wal.page);
      if (end.isFull) yield* end.flush();
    }
    yield* end.finish();
  }
  next.pageCount = pages.pageCount;
  return next;
}

/** Returns the pages that `writeChanges` overwrites, if both states have `common` pages. */
export function overwrittenPages(changed: readonly number[], common: number): number[] {
  // Always write page 1, because it holds the stamp that identifies the checkpoint. It comes first,
  // because a `DirectReader` trusts the other pages for as long as it finds the old stamp.
  return [1, ...changed.filter((page) => page > 1 && page <= common)];
}

function* copySums(from: PageSums, pageCount: number, clock: Clock): Task<PageSums> {
  const sums = new PageSums();
  for (let page = 1; page <= pageCount; page += SUMS_PER_TURN) {
    sums.copy(from, page, Math.min(page + SUMS_PER_TURN, pageCount + 1));
    yield pause(clock);
  }
  return sums;
}

/** Writes all pages, and records their checksums in `sums`. */
export function* writePages(
  writer: PieceWriter,
  sums: PageSums,
  { pages, stamp }: Pick<NextState, 'pages' | 'stamp'>,
): Task<void> {
  const bytes = new Uint8Array(PAGE_BYTES);
  for (let page = 1; page <= pages.pageCount; page++) {
    pages.read(page, bytes, 0);
    sums.set(page, pageChecksum(bytes));
    if (page === 1) sums.firstPage = toDisk(bytes, stamp);
    writer.append(bytes);
    if (writer.isFull) yield* writer.flush();
  }
  sums.pageCount = pages.pageCount;
}

/**
 * Copies the pages of a committed WAL into `main.db`, and updates their checksums.
 *
 * @throws {QuorliteError} `corrupt` if a page in the WAL does not match its checksum in `next`
 */
export function* moveLog(log: DiskFile, next: PageSums, live: LiveFile, clock: Clock): Task<void> {
  const wal = new WalReader(log);
  let turns = 0;
  for (let isMore = true; isMore;) {
    live.sums.begin();
    try {
      isMore = movePages(wal, next, live);
    } finally {
      live.sums.end();
    }
    yield ++turns % TURNS_PER_SYNC === 0 ? synced(live.main) : pause(clock);
  }
  if (wal.pageCount !== next.pageCount)
    throw new QuorliteError('corrupt', 'Cannot finish the checkpoint: main.db-wal is incomplete');
  yield synced(live.main);
}

/** Copies one batch of pages from the WAL into `main.db`. Returns false at the end of the WAL. */
function movePages(wal: WalReader, next: PageSums, { main, sums }: LiveFile): boolean {
  for (let count = 0; count < PAGES_PER_TURN; count++) {
    const page = wal.next();
    if (page === 0) return false;
    if (!next.accepts(page, wal.page)) {
      const what = `Cannot finish the checkpoint: page ${page} in main.db-wal is damaged`;
      throw new QuorliteError('corrupt', what);
    }
    if (page === 1) sums.firstPage = toDisk(wal.page, next.firstPage.stamp);
    main.write(wal.page, (page - 1) * PAGE_BYTES);
    sums.set(page, next.get(page));
  }
  return true;
}
