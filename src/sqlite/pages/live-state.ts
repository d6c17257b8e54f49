import { accountOf } from '../../base/disk/account.ts';
import type { DiskFile } from '../../base/disk/disk.ts';
import type { Task } from '../../base/disk/task.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import { moveLog, overwrittenPages, writeChanges, writePages } from './checkpoint.ts';
import { readPages, type SnapshotFile } from './copy.ts';
import { FileTail } from './file-tail.ts';
import { type AppendableState, prepareState, publishState } from './next-state.ts';
import { PageSums } from './page-sums.ts';
import { PieceWriter } from './piece-writer.ts';
import { ReadAhead } from './read-ahead.ts';
import type { Recovered } from './recovery.ts';
import type { SpillLoan } from './spill-loan.ts';
import type { StateDirectory } from './state-directory.ts';
import { hasIncrements, type StateHead } from './state-head.ts';
import type { StateFileContent } from './state-increments.ts';
import type { StateMark } from './state-record.ts';
import { StoredPages } from './stored-pages.ts';

/**
 * A checkpoint either writes only the changed pages or rewrites all of `main.db`, whichever costs
 * less. Only a rewrite removes unused pages from the end of the file. In the cost comparison,
 * keeping one unused page counts as this many page writes.
 */
const UNUSED_WEIGHT = 4;

/** Spilled pages are copied once more only if the disk has this many times the room for that. */
const AMPLE_ROOM = 2;

/** The file that each kind of checkpoint writes. It has a temporary name until it is complete. */
const TARGETS = { log: 'main.db-wal', whole: 'main.db', none: null } as const;

/** The new database state that a checkpoint writes. */
export interface Change {
  readonly mark: StateMark;
  readonly pages: BaseFile;
  /** Numbers of the changed pages, ascending, or null if any page may have changed. */
  readonly changed: readonly number[] | null;
}

/** Moves pages from the tail to the temporary file: all, or those that the checkpoint replaces. */
export type VacateTail = (which: 'all' | 'other versions') => Task<void>;

/** A checkpoint whose temporary file exists. */
interface Begun {
  readonly kind: keyof typeof TARGETS;
  readonly file: DiskFile | null;
  readonly mark: StateMark;
  /** Ends when the pages are durable in `file`, with the checksums of the new state. */
  readonly fill: Task<PageSums>;
  /** Null if all of `main.state` must be written. */
  readonly present: AppendableState | null;
}

/** A checkpoint that was committed, but that `finish` has not completed yet. */
interface Unfinished extends StateFileContent {
  readonly log: DiskFile | null;
}

/**
 * Manages a database's files, `main.db` and `main.state`. `commit` writes a checkpoint to new files
 * and commits it with one rename. `finish` then moves the data into place and cleans up.
 * docs/internals/state.md lists the steps and the effect of a crash at each.
 */
export class LiveState implements BaseFile {
  readonly sums: PageSums = new PageSums();
  readonly tail: FileTail = new FileTail(this.sums, () => this.#isCheckpointing);
  mark: StateMark | null = null;
  /** Why the database files are unusable, or null if there is no problem. */
  problem: string | null = null;
  readonly #directory: StateDirectory;
  #main: DiskFile | null = null;
  #pages: StoredPages | null = null;
  #unfinished: Unfinished | null = null;
  /** Set for as long as a crash can leave the temporary file of pages as `main.db-wal`. */
  #loan: SpillLoan | null = null;
  /** Whether `commit` is running. */
  #isCommitting = false;
  /** The head of `main.state`, if the next checkpoint may append to that file. */
  #head: StateHead | null = null;
  /** The sum of `mark`, while the pages of a later checkpoint move into `main.db`. */
  #sumOfMark: number | null = null;

  constructor(directory: StateDirectory, found: Recovered) {
    this.#directory = directory;
    if (found.kind === 'unusable') this.problem = found.reason;
    if (found.kind !== 'found') return;
    this.#use(found.main, found.state);
    // A crash may have left pages in the tail.
    this.tail.use(found.main, found.main.size());
  }

  get pageCount(): number {
    return this.sums.pageCount;
  }

  get sum(): number {
    return this.#sumOfMark ?? this.sums.sum;
  }

  read(page: number, into: Uint8Array, at: number): void {
    if (this.#pages === null) throw new DamagedPage(page);
    this.#pages.read(page, into, at);
  }

  /**
   * Returns `pages` for a reader that takes them in order. Where they come from `main.db`, that is
   * read in large pieces, into a buffer of this reader.
   */
  inOrder(pages: BaseFile): BaseFile {
    const readingAhead = this.makeReadAhead();
    return {
      pageCount: pages.pageCount,
      read: (page, into, at) => readingAhead(() => pages.read(page, into, at)),
    };
  }

  /** Returns a function that runs `work`, whose reads of `main.db` are then as with `inOrder`. */
  makeReadAhead(): (work: () => void) => void {
    const file: Pick<DiskFile, 'read'> = {
      read: (into, position) => this.#main?.read(into, position) ?? 0,
    };
    const ahead = new StoredPages(new ReadAhead(file, this.sums), this.sums);
    return (work) => {
      const usual = this.#pages;
      this.#pages = ahead;
      try {
        work();
      } finally {
        this.#pages = usual;
      }
    };
  }

  /** Returns the pages that the WAL of `change` would have. */
  overwrittenBy({ pages, changed }: Change): number[] {
    return overwrittenPages(changed ?? [], Math.min(this.pageCount, pages.pageCount));
  }

  /**
   * Writes and commits a checkpoint. `vacate` moves the pages that are in its way. It may take the
   * `offer` for its WAL.
   */
  *commit(change: Change, vacate: VacateTail, offer: SpillLoan | null): Task<void> {
    const kind = this.#chooseKind(change, offer);
    this.#isCommitting = true;
    try {
      if (kind !== 'none') yield* vacate(kind === 'whole' ? 'all' : 'other versions');
      const file = kind === 'log' && offer !== null ? this.#borrow(change, offer) : null;
      if (file === null || offer === null) yield* this.#write(change, kind, () => {});
      else yield* this.#writeOnLoan(change, file, offer);
    } catch (error) {
      this.tail.distrust();
      throw error;
    } finally {
      this.#isCommitting = false;
    }
  }

  /** Makes the next checkpoint write all of `main.state`, which may be damaged. */
  distrustStateFile(): void {
    this.#head = null;
  }

  /**
   * Like `commit`, for all pages of a snapshot file. If possible, that file becomes `main.db`.
   * `onReplaced` is called during the switch, while other threads are blocked from reading the
   * file. It must drop all pages of the tail.
   */
  *install(copy: SnapshotFile, onReplaced: () => void): Task<void> {
    const { mark, pages, sums } = copy;
    // After a crash, only the stamp tells the new `main.db` from the old one.
    const isDistinct = this.#main === null || sums.firstPage.stamp !== this.sums.firstPage.stamp;
    const file = isDistinct ? this.#directory.link(copy.path, 'main.db.tmp') : null;
    if (file === null)
      return yield* this.#write({ mark, pages, changed: null }, 'whole', onReplaced);
    const fill = this.#verify(copy);
    yield* this.#commit({ kind: 'whole', file, mark, fill, present: null }, onReplaced);
  }

  get #isCheckpointing(): boolean {
    return this.#isCommitting || this.#unfinished !== null;
  }

  *#write(change: Change, kind: keyof typeof TARGETS, onReplaced: () => void): Task<void> {
    const target = TARGETS[kind];
    const file = target === null ? null : this.#directory.create(`${target}.tmp`);
    const fill = this.#writePages(
      file,
      change,
      kind === 'log' ? this.overwrittenBy(change) : 'all',
    );
    const present = kind === 'whole' ? null : this.#appendableFor(change);
    yield* this.#commit({ kind, file, mark: change.mark, fill, present }, onReplaced);
  }

  /** Opens the offered file as the new WAL. Returns null if the WAL gets a file of its own. */
  #borrow(change: Change, offer: SpillLoan): DiskFile | null {
    const walBytes = this.overwrittenBy(change).length * PAGE_BYTES;
    if (!offer.isLarge && this.#hasAmpleRoom(walBytes)) return null;
    return this.#directory.link(offer.path, 'main.db-wal.tmp');
  }

  *#writeOnLoan(change: Change, file: DiskFile, loan: SpillLoan): Task<void> {
    const write = function* (this: LiveState): Task<PageSums> {
      const numbers = yield* loan.begin(this.#directory.clock);
      return yield* this.#writePages(file, change, numbers);
    };
    const { mark } = change;
    const present = this.#appendableFor(change);
    try {
      yield* this.#commit({ kind: 'log', file, mark, fill: write.call(this), present }, () => {});
    } finally {
      if (this.#unfinished === null) loan.end();
      else this.#loan = loan;
    }
  }

  /** Reads all pages of a snapshot, which checks them. */
  *#verify({ pages, sums }: SnapshotFile): Task<PageSums> {
    yield* readPages(pages, this.#directory.clock, () => {});
    return sums;
  }

  *#commit({ kind, file, mark, fill, present }: Begun, onReplaced: () => void): Task<void> {
    const directory = this.#directory;
    const target = TARGETS[kind];
    let isCommitted = false;
    try {
      const sums = yield* fill;
      // Remove old journals, which SQLite would apply to the new file.
      if (kind === 'whole') directory.remove(['main.db-wal', 'main.db-shm', 'main.db-journal']);
      const head = yield* prepareState(directory, { mark, sums }, present);
      const state = { mark, sums, head };
      const rename = (): void => {
        if (target !== null) directory.rename(`${target}.tmp`, target);
        isCommitted = true;
        this.#unfinished = { ...state, log: kind === 'log' ? file : null };
      };
      if (kind === 'whole' && file !== null) {
        const old = this.#main;
        this.sums.replaceFile(() => {
          rename();
          this.#use(file, state);
          onReplaced();
        });
        old?.close();
      } else rename();
    } finally {
      if (!isCommitted) {
        file?.close();
        directory.remove(['main.db.tmp', 'main.db-wal.tmp', 'main.state.next']);
      }
    }
  }

  /**
   * Completes the checkpoint that `commit` wrote, and returns the checkpoint's Raft index and
   * metadata. Returns null if no checkpoint is pending. The call can be retried if the disk was
   * full.
   */
  *finish(): Task<StateMark | null> {
    const directory = this.#directory;
    const next = this.#unfinished;
    const main = this.#main;
    if (next === null || main === null) return null;
    // Remove any WAL index that a sqlite3 shell has left, because it would not match the new WAL.
    directory.remove(['main.db-shm']);
    yield directory.synced();
    if (next.log !== null) yield* this.#moveLog(next.log, next.sums, main);
    yield* publishState(directory, next.head);
    directory.remove(['main.db-wal', 'main.db-shm']);
    // A head is durable already. If a crash brings the removed files back, they change nothing,
    // unless the WAL has been overwritten since.
    if (!hasIncrements(next.head) || this.#loan !== null) yield directory.synced();
    this.#loan?.end();
    this.#loan = null;
    next.log?.close();
    this.sums.adopt(next.sums, Math.min(this.pageCount, next.sums.pageCount));
    this.mark = next.mark;
    this.#sumOfMark = null;
    this.#head = next.head;
    this.#unfinished = null;
    return next.mark;
  }

  *#moveLog(log: DiskFile, next: PageSums, main: DiskFile): Task<void> {
    this.#sumOfMark = this.sum;
    try {
      yield* moveLog(log, next, { main, sums: this.sums }, this.#directory.clock);
    } catch (error) {
      this.tail.distrust();
      // If the WAL is damaged, abandon this checkpoint. main.db now has a mix of old and new pages.
      // They remain readable, because `this.sums` has the right checksum for each of them. The next
      // checkpoint writes all changed pages again.
      if (error instanceof QuorliteError && error.code === 'corrupt') {
        this.#unfinished = null;
        this.distrustStateFile();
        log.close();
      }
      throw error;
    }
  }

  close(): void {
    this.tail.close();
    this.#main?.close();
    this.#unfinished?.log?.close();
  }

  /** Switches to a new `main.db`. The caller must close the old file. */
  #use(main: DiskFile, { mark, sums, head }: StateFileContent): void {
    this.#head = head;
    this.#main = main;
    this.tail.use(main, 0);
    this.#pages = new StoredPages(main, this.sums);
    this.mark = mark;
    this.#sumOfMark = null;
    this.problem = null;
    this.sums.adopt(sums, 0);
  }

  /** Chooses the kind of checkpoint that writes the fewest bytes. */
  #chooseKind(
    { pages: { pageCount }, changed }: Change,
    offer: SpillLoan | null,
  ): keyof typeof TARGETS {
    if (this.#main === null || this.pageCount === 0 || changed === null) return 'whole';
    if (changed.length === 0 && pageCount === this.pageCount) return 'none';
    // A WAL checkpoint writes each changed page twice, to the WAL and to main.db. Rewriting the
    // whole file writes every page once, and also reclaims unused space at its end.
    // A WAL checkpoint leaves the pages of the tail where they are, and a rewrite must move them.
    const { count, isTrimDue } = this.tail;
    const filePages = isTrimDue ? this.pageCount : Math.floor(this.#main.size() / PAGE_BYTES);
    const unused = filePages - pageCount;
    const logCost = 2 * (changed.length - count) + UNUSED_WEIGHT * unused;
    if (logCost < pageCount + 2 * count) return 'log';
    // The account has counted only the changed pages in memory, and a rewrite can need more.
    const { disk, path } = this.#directory;
    const wholeBytes = (pageCount + count) * PAGE_BYTES;
    if (pageCount + count <= changed.length - count - (offer?.count ?? 0)) return 'whole';
    const fits =
      offer === null
        ? accountOf(disk).freeBytes(path) >= wholeBytes
        : this.#hasAmpleRoom(wholeBytes);
    if (fits) return 'whole';
    this.tail.discardCutPages();
    return 'log';
  }

  #hasAmpleRoom(bytes: number): boolean {
    const { disk, path } = this.#directory;
    return accountOf(disk).unpromisedBytes(path) >= AMPLE_ROOM * bytes;
  }

  /**
   * Durably writes a checkpoint's pages to `file`: all to a new database file, or the given ones to
   * a WAL. In that case, pages that extend the database are appended directly to `main.db`.
   */
  *#writePages(
    file: DiskFile | null,
    { pages }: Change,
    numbers: readonly number[] | 'all',
  ): Task<PageSums> {
    const main = this.#main;
    if (file === null) return this.sums;
    const writer = new PieceWriter(file, this.#directory.clock);
    const next = { pages, stamp: (this.sums.firstPage.stamp + 1) % 2 ** 32 };
    let sums = new PageSums();
    if (numbers !== 'all' && main !== null) {
      sums = yield* writeChanges(writer, next, numbers, {
        main,
        sums: this.sums,
        tail: this.tail,
      });
    } else {
      yield* writePages(writer, sums, { ...next, pages: this.inOrder(pages) });
    }
    yield* writer.finish();
    return sums;
  }

  #appendableFor(change: Change): AppendableState | null {
    if (this.#head === null || this.mark === null || change.changed === null) return null;
    const { pageCount } = change.pages;
    const pages = this.overwrittenBy(change);
    for (let page = this.pageCount + 1; page <= pageCount; page++) pages.push(page);
    return { head: this.#head, mark: this.mark, pages };
  }
}
