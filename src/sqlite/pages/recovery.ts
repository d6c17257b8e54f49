import type { DiskFile } from '../../base/disk/disk.ts';
import { pause, synced, type Task } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { isError } from '../../base/pure/realms.ts';
import { DamagedPage, PAGE_BYTES } from './base-file.ts';
import { type LiveFile, moveLog } from './checkpoint.ts';
import { publishState } from './next-state.ts';
import { PageSums } from './page-sums.ts';
import { isWalOf } from './sqlite-wal.ts';
import type { StateDirectory } from './state-directory.ts';
import { hasIncrements, type StateHead } from './state-head.ts';
import {
  readStateFile,
  readStateHead,
  readStateUpTo,
  type StateFileContent,
} from './state-increments.ts';
import { StoredPages } from './stored-pages.ts';

/** The result of `recover`. */
export type Recovered =
  | { readonly kind: 'found'; readonly state: StateFileContent; readonly main: DiskFile }
  | { readonly kind: 'missing' }
  | { readonly kind: 'unusable'; readonly reason: string };

/** Pages checked in one turn of the event loop. */
const PAGES_PER_TURN = 64;

/**
 * Opens the database files in `directory`. If a checkpoint or snapshot install was committed but a
 * crash kept it from finishing, this function finishes it. Unusable files are not deleted.
 */
export function* recover(directory: StateDirectory): Task<Recovered> {
  const hasState = directory.exists('main.state');
  if (!directory.exists('main.db')) {
    if (hasState) return { kind: 'unusable', reason: 'main.db is missing' };
    yield* removeLeftovers(directory);
    return { kind: 'missing' };
  }
  const main = directory.open('main.db');
  try {
    const state = yield* findState(directory, main);
    checkMain(main, state.sums);
    yield* removeLeftovers(directory);
    return { kind: 'found', state, main };
  } catch (error) {
    main.close();
    const isUnusable =
      error instanceof DamagedPage ||
      (error instanceof QuorliteError && /^(corrupt|wrong-version)$/.test(error.code));
    if (!isUnusable) throw error;
    return { kind: 'unusable', reason: messageOf(error) };
  }
}

/**
 * Loads the state file that describes `main.db`. That is `main.state.next` if an interrupted
 * checkpoint had already committed, and `main.state` otherwise.
 */
function* findState(directory: StateDirectory, main: DiskFile): Task<StateFileContent> {
  const next = yield* loadNext(directory);
  const last = yield* load(directory, 'main.state', readStateFile);
  if (!isError(next)) {
    const sums = isError(last) ? new PageSums() : last.sums;
    if (
      (yield* redoLog(directory, next.sums, { main, sums })) ||
      matchesCheckpoint(main, next.sums)
    ) {
      yield* checkChanges(directory, main, { sums, next: next.sums });
      yield synced(main);
      yield directory.synced();
      yield* publishState(directory, next.head);
      return next;
    }
  }
  if (isError(last)) throw last;
  return last;
}

/** `main.state.next` is a whole file, or only the next head of `main.state`. */
function* loadNext(directory: StateDirectory): Task<StateFileContent | QuorliteError> {
  const next = yield* load(directory, 'main.state.next', function* (file, clock): Task<
    StateHead | StateFileContent
  > {
    const head = readStateHead(file);
    return hasIncrements(head) ? head : yield* readStateFile(file, clock);
  });
  if (isError(next) || 'sums' in next) return next;
  return yield* load(directory, 'main.state', (file, clock) => readStateUpTo(file, next, clock));
}

function* load<T>(
  directory: StateDirectory,
  name: 'main.state' | 'main.state.next',
  read: (file: DiskFile, clock: Clock) => Task<T>,
): Task<T | QuorliteError> {
  if (!directory.exists(name)) return new QuorliteError('corrupt', `${name} is missing`);
  const file = directory.open(name);
  try {
    const state = yield* read(file, directory.clock);
    // The process that wrote the file may have crashed before syncing it.
    if (!directory.isSettled) yield synced(file);
    return state;
  } catch (error) {
    if (error instanceof QuorliteError) return error;
    throw error;
  } finally {
    file.close();
  }
}

/**
 * Copies the WAL of an interrupted checkpoint into `main.db`. Returns false if there is no WAL, or
 * if it does not belong to the checkpoint that `next` describes.
 */
function* redoLog(directory: StateDirectory, next: PageSums, live: LiveFile): Task<boolean> {
  if (!directory.exists('main.db-wal')) return false;
  const log = directory.open('main.db-wal');
  try {
    if (!isWalOf(log, next.firstPage.stamp)) return false;
    // The crashed process may not have synced the directory after creating the WAL file. Sync it
    // now, or a power failure could lose the WAL while main.db is only partly updated.
    yield directory.synced();
    yield* moveLog(log, next, live, directory.clock);
    return true;
  } finally {
    log.close();
  }
}

/**
 * Whether the size and first page of `main.db` match `sums`, the page checksums of a checkpoint.
 */
function matchesCheckpoint(main: DiskFile, sums: PageSums): boolean {
  try {
    checkMain(main, sums);
    return true;
  } catch (error) {
    if (error instanceof DamagedPage) return false;
    throw error;
  }
}

/** Throws if `main.db` is too short, or if its first page does not match its checksum in `sums`. */
function checkMain(main: DiskFile, sums: PageSums): void {
  const { pageCount } = sums;
  if (pageCount > 0) new StoredPages(main, sums).read(1, new Uint8Array(PAGE_BYTES), 0);
  if (main.size() < pageCount * PAGE_BYTES) throw new DamagedPage(pageCount);
}

/** Verifies the checksum of each page that the interrupted checkpoint changed. */
function* checkChanges(
  directory: StateDirectory,
  main: DiskFile,
  { sums, next }: { readonly sums: PageSums; readonly next: PageSums },
): Task<void> {
  const pages = new StoredPages(main, next);
  const into = new Uint8Array(PAGE_BYTES);
  let checked = 0;
  for (let page = 1; page <= next.pageCount; page++) {
    if (page <= sums.pageCount && sums.get(page) === next.get(page)) continue;
    pages.read(page, into, 0);
    if (++checked % PAGES_PER_TURN === 0) yield pause(directory.clock);
  }
}

/** Removes files left by an interrupted checkpoint, or by a sqlite3 shell that opened `main.db`. */
function* removeLeftovers(directory: StateDirectory): Task<void> {
  if (directory.isSettled) return;
  directory.remove(['main.state.next', 'main.db.tmp', 'main.db-wal.tmp']);
  directory.remove(['main.db-wal', 'main.db-shm', 'main.db-journal']);
  yield directory.synced();
}
