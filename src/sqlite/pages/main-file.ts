import { accountOf } from '../../base/disk/account.ts';
import type { Cancellation } from '../../base/disk/hash-file.ts';
import { type Done, pause, runTask, type Task, TaskMutex } from '../../base/disk/task.ts';
import { assert } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import { openCopy, writeCopy, type WrittenSnapshotFile } from './copy.ts';
import type { FileTail } from './file-tail.ts';
import { hashPages } from './hash-pages.ts';
import { type Change, LiveState, type VacateTail } from './live-state.ts';
import { CachedPages, type PageCache, type SharedPageCache } from './page-cache.ts';
import { PAGES_MAX } from './page-index.ts';
import type { PageSums } from './page-sums.ts';
import { recover } from './recovery.ts';
import { StateDirectory, type StatePlace } from './state-directory.ts';
import { type CheckpointInfo, isSameMark, type StateMark } from './state-record.ts';
import { PinnedPages, type VersionedPages } from './versioned-pages.ts';

/**
 * Before a checkpoint overwrites pages, their old content is saved for reads that still need it.
 * This is the number of pages saved per event loop turn.
 */
const PRESERVED_PER_TURN = 256;

/** What a thread needs to read `main.db`; see `MainFileReader`. */
export interface SharedMainFile {
  readonly path: string;
  readonly sums: SharedArrayBuffer;
  readonly cache: SharedPageCache | null;
}

/** The result of `MainFile.hash`. */
export interface StateHash {
  /** The Raft index of the checkpoint that was hashed. */
  readonly index: number;
  /** SHA-256 of all pages, 64 hexadecimal digits. */
  readonly hash: string;
}

/**
 * The state of a database on disk: `main.db`, a plain SQLite file as of the last checkpoint, with
 * the checksums of its pages. Each database has one instance, which only one thread may use.
 *
 * ```ts
 * MainFile.open({ disk, clock, path: 'databases/main' }, ({ error, result: main }) => {
 *   if (error !== null) throw error;
 *   // If main.mark is null, there is no usable checkpoint: replay the log or install a snapshot.
 *   main.checkpoint(versions, { digest, metadata }, ({ error, result: mark }) => {});
 * });
 * ```
 *
 * All operations are asynchronous. After an error with the code `disk` the node must
 * stop; after `disk-full` the last checkpoint stays valid, and the next one may succeed.
 */
export class MainFile implements BaseFile {
  /**
   * Runs before each checkpoint. Use it to make related files durable, so that they are not behind
   * `main.db` after a crash.
   */
  beforeCheckpoint: () => Task<void> = function* nothing() {};
  /** Runs before `beforeChange`. It puts a checkpoint off by throwing `not-ready`. */
  admitChange: (change: Change) => Task<void> = function* nothing() {};
  /** Runs before a checkpoint or a snapshot changes the files, while `read` gives the old pages. */
  beforeChange: (change: Change) => Task<void> = function* nothing() {};
  /** The same pages as `read` gives, but from memory where possible. See `useCache`. */
  cached: BaseFile = this;
  #cache: SharedPageCache | null = null;
  readonly #directory: StateDirectory;
  readonly #state: LiveState;
  readonly #changes: TaskMutex;
  #failure: QuorliteError | null = null;
  /** The version of a committed checkpoint stays pinned until that is finished, even much later. */
  #unfinished: PinnedPages | null = null;
  readonly #closing: Cancellation = { cancelled: false };
  /** Cancelled when a snapshot replaces the database, to abort work that reads the old pages. */
  #replacement: Cancellation = { cancelled: false };

  /** Do not call this directly; use `MainFile.open`. */
  constructor(directory: StateDirectory, state: LiveState) {
    this.#directory = directory;
    this.#state = state;
    this.#changes = new TaskMutex(directory.clock);
    // `#change` and the tail remember a failure for the next checkpoint.
    state.tail.onSyncDue = () =>
      this.#run(
        this.#change(() => state.tail.sync()),
        () => {},
      );
  }

  /**
   * Opens the database files in the directory `place.path`, which must exist. It first completes or
   * rolls back any checkpoint that a crash interrupted.
   *
   * @throws {QuorliteError} passed to `done`: `disk`
   */
  static open(place: StatePlace, done: Done<MainFile>): void {
    const directory = new StateDirectory(place);
    runTask(recover(directory), { cancelled: false }, (outcome) => {
      if (outcome.error !== null) {
        done(outcome);
        return;
      }
      const state = new LiveState(directory, outcome.result);
      done({ error: null, result: new MainFile(directory, state) });
    });
  }

  /** Raft index, digest and metadata of the last checkpoint, or null if none is usable. */
  get mark(): StateMark | null {
    return this.#state.mark;
  }

  /** Why the database files are unusable and must be restored, or null if there is no problem. */
  get problem(): string | null {
    return this.#state.problem;
  }

  /** The directory that contains the database files. */
  get place(): StatePlace {
    return this.#directory;
  }

  get share(): SharedMainFile {
    const path = this.#directory.pathOf('main.db');
    return { path, sums: this.#state.sums.buffer, cache: this.#cache };
  }

  /** Makes `cached` and other threads read through `cache`. Call it once, before they read. */
  useCache(cache: PageCache): void {
    const { sums } = this.#state;
    this.#cache = cache.addFile(this.#directory.path);
    const cached = new CachedPages(this.#state, sums, this.#cache);
    sums.onChange = (page) => cached.forget(page);
    this.cached = cached;
  }

  get pageCount(): number {
    return this.#state.pageCount;
  }

  /** The checksums of the pages. Between two turns of the event loop, they match `main.db`. */
  get sums(): PageSums {
    return this.#state.sums;
  }

  /** Takes new pages that do not fit in memory. */
  get tail(): FileTail {
    return this.#state.tail;
  }

  /** The checksum of all pages' checksums at `mark`, even during the next checkpoint. */
  get sum(): number {
    return this.#state.sum;
  }

  read(page: number, into: Uint8Array, at: number): void {
    this.#state.read(page, into, at);
  }

  /** See `LiveState.makeReadAhead`. */
  makeReadAhead(): (work: () => void) => void {
    return this.#state.makeReadAhead();
  }

  /** See `LiveState.inOrder`. */
  inOrder(pages: BaseFile): BaseFile {
    return this.#state.inOrder(pages);
  }

  /**
   * Writes the newest committed version of the database to disk, together with `facts` (its digest
   * and metadata). Other threads can keep reading meanwhile. `done` receives the checkpoint's Raft
   * index and metadata.
   */
  checkpoint(versions: VersionedPages, facts: CheckpointInfo, done: Done<StateMark>): void {
    const pages = new PinnedPages(versions, this.#replacement);
    const mark = { index: pages.version, ...facts };
    this.#run(
      this.#change(() => this.#save(versions, pages, mark), pages),
      done,
    );
  }

  /**
   * Durably writes a snapshot of the newest committed version to the new file `path`. Checkpoints
   * can run at the same time. The snapshot's log index is `gap` above that of the version.
   */
  writeCopy(
    path: string,
    source: {
      readonly versions: VersionedPages;
      readonly facts: CheckpointInfo;
      readonly gap?: number;
    },
    done: Done<WrittenSnapshotFile>,
  ): void {
    const { versions, facts, gap = 0 } = source;
    const pages = new PinnedPages(versions, this.#replacement);
    const mark = { index: pages.version + gap, ...facts };
    this.#run(writeCopy(this.#placeOf(path), this.inOrder(pages), mark), (outcome) => {
      pages.release();
      done(outcome);
    });
  }

  /**
   * Replaces the database with the snapshot file at `path`, and resets `versions` to match. The
   * snapshot file is fully verified. It normally becomes `main.db` through a hard link, so the
   * caller must delete `path` afterwards. A crash or a disk error leaves either the old or the
   * new database; `this.mark` shows which.
   *
   * @throws {QuorliteError} passed to `done`: `corrupt` or `wrong-version` if the snapshot is
   *   unusable. In that case the old database is kept.
   */
  installCopy(path: string, versions: VersionedPages, done: Done<StateMark>): void {
    this.#run(
      this.#change(() => this.#install(path, versions)),
      done,
    );
  }

  /** Writes the last checkpoint again: its state from memory, and its pages from the open file. */
  rewrite(name: 'main.db' | 'main.state', versions: VersionedPages, done: Done<void>): void {
    const rewrite = function* (this: MainFile): Task<void> {
      yield* this.#finish(versions);
      const { mark } = this;
      if (mark === null) return;
      this.#state.distrustStateFile();
      const change = { mark, pages: this, changed: name === 'main.db' ? null : [] };
      yield* this.#state.commit(change, this.#vacateFor(versions, change), null);
      yield* this.#finish(versions);
    };
    this.#run(this.#change(rewrite.bind(this)), done);
  }

  /** Verifies and hashes all of `main.db`. Checkpoints wait until it is done. */
  hash(done: Done<StateHash>): void {
    const { clock } = this.#directory;
    const hash = function* (this: MainFile): Task<StateHash> {
      return { index: this.mark?.index ?? 0, hash: yield* hashPages(this.inOrder(this), clock) };
    };
    this.#run(this.#change(hash.bind(this)), done);
  }

  /** Closes the file. Running operations are cancelled, and their callbacks are not called. */
  close(): void {
    this.#closing.cancelled = true;
    this.#state.close();
  }

  #run<T>(task: Task<T>, done: Done<T>): void {
    runTask(task, this.#closing, done);
  }

  /** Runs changes to the files one at a time, and rejects them after a disk failure. */
  *#change<T>(task: () => Task<T>, pages: PinnedPages | null = null): Task<T> {
    try {
      return yield* this.#changes.pass(() => {
        if (this.#failure !== null) throw this.#failure;
        return task();
      });
    } catch (error) {
      if (error instanceof QuorliteError && error.code === 'disk') this.#failure = error;
      throw error;
    } finally {
      if (pages !== this.#unfinished) pages?.release();
    }
  }

  *#save(versions: VersionedPages, pages: PinnedPages, mark: StateMark): Task<StateMark> {
    yield* this.beforeCheckpoint();
    yield* this.#finish(versions);
    pages.check();
    const savedIndex = this.mark?.index ?? 0;
    assert(mark.index >= savedIndex, () => `Checkpoint ${mark.index} follows ${savedIndex}`);
    // An earlier version gets a copy of all pages that are cut off, which must not fill the disk.
    const cutBytes = (this.pageCount - pages.pageCount) * PAGE_BYTES;
    using room = accountOf(this.#directory.disk).begin(this.#directory.path, 'accepted');
    if (cutBytes > 0 && versions.isPinnedBefore(pages.version)) room.renew(cutBytes);
    const changed = versions.changedSince(savedIndex, pages.version);
    yield* this.admitChange({ mark, pages, changed });
    yield* this.beforeChange({ mark, pages, changed });
    // If a log ends with a no-op, no checkpoint reaches its end, so one is asked for each minute.
    if (changed.length === 0 && this.mark !== null && isSameMark(this.mark, mark)) {
      versions.checkpointed(mark.index);
      return mark;
    }
    yield* this.#preserve(versions, changed, pages.pageCount);
    room.onWritten(Math.max(0, cutBytes));
    const change = { mark, pages, changed };
    const loan = versions.offerSpill({
      pages: this.#state.overwrittenBy(change),
      version: mark.index,
    });
    yield* this.#state.commit(change, this.#vacateFor(versions, change), loan);
    this.#unfinished = pages;
    yield* this.#finish(versions);
    return mark;
  }

  *#install(path: string, versions: VersionedPages): Task<StateMark> {
    yield* this.#finish(versions);
    const copy = yield* openCopy(this.#placeOf(path));
    const { mark, pages, file } = copy;
    try {
      yield* this.admitChange({ mark, pages, changed: null });
      yield* this.beforeChange({ mark, pages, changed: null });
      yield* this.#state.install(copy, () => {
        this.#replacement.cancelled = true;
        this.#replacement = { cancelled: false };
        versions.reset({ committed: mark.index });
      });
    } catch (error) {
      if (!(error instanceof DamagedPage)) throw error;
      throw new QuorliteError('corrupt', `Cannot install ${path}: page ${error.page} is damaged`);
    } finally {
      file.close();
    }
    yield* this.#finish(versions);
    return mark;
  }

  *#finish(versions: VersionedPages): Task<void> {
    const mark = yield* this.#state.finish();
    if (mark !== null) versions.checkpointed(mark.index);
    this.#unfinished?.release();
    this.#unfinished = null;
  }

  /** Lets `versions` save the old content of pages that the checkpoint overwrites or truncates. */
  *#preserve(versions: VersionedPages, changed: readonly number[], pageCount: number): Task<void> {
    const pages = changed.filter((page) => page <= pageCount);
    for (let page = pageCount + 1; page <= this.pageCount; page++) pages.push(page);
    for (const [at, page] of pages.entries()) {
      versions.preserve(page);
      if (at % PRESERVED_PER_TURN === PRESERVED_PER_TURN - 1) yield pause(this.#directory.clock);
    }
  }

  #vacateFor(versions: VersionedPages, { mark, pages }: Change): VacateTail {
    const { tail } = this;
    const { clock } = this.#directory;
    return function* vacate(which) {
      let count = 0;
      for (const page of tail.pagesThrough(which === 'all' ? PAGES_MAX : pages.pageCount)) {
        versions.vacateTail(page, which === 'all' ? 'none' : mark.index);
        if (++count % PRESERVED_PER_TURN === 0) yield pause(clock);
      }
    };
  }

  #placeOf(path: string): StatePlace {
    const { disk, clock } = this.#directory;
    return { disk, clock, path };
  }
}
