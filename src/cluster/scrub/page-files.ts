import { accountOf } from '../../base/disk/account.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { readPart, sizeLeft } from '../../base/disk/read-part.ts';
import { finished, synced, type Task } from '../../base/disk/task.ts';
import { equalBytes } from '../../base/pure/bytes.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { toDisk } from '../../sqlite/pages/first-page.ts';
import { StateDirectory } from '../../sqlite/pages/state-directory.ts';
import { STATE_HEAD_BYTES } from '../../sqlite/pages/state-head.ts';
import { readStateFile } from '../../sqlite/pages/state-increments.ts';
import { RECORD_BYTES, type StoredState } from '../../sqlite/pages/state-record.ts';
import { StoredPages } from '../../sqlite/pages/stored-pages.ts';
import type { Parts } from '../control/parts.ts';
import { changing, custodyOf, type DatabaseCustody } from './groups.ts';
import { STEP_BYTES } from './kind.ts';

/** Pages are read and repaired in *runs* of this many. Run 0 begins with page 1. */
export const RUN_PAGES: number = STEP_BYTES / PAGE_BYTES;

/** The content of `main.state`, or why there is none. */
export type StateFinding =
  | ({ readonly kind: 'intact' } & StoredState)
  /** With `unwritten`, no checkpoint was made yet. With `interrupted`, one is half done. */
  | { readonly kind: 'unwritten' | 'interrupted' | 'damaged' };

/** The pages of a run. The bytes are valid until the next run of any file is read. */
export interface PageRun {
  readonly intact: ReadonlyMap<number, Uint8Array>;
  readonly damaged: readonly number[];
}

let runBuffer: Uint8Array | null = null;

/**
 * `main.db` and `main.state` of a group, read by their paths: an open machine would not notice that
 * they were deleted. Its methods throw a `QuorliteError` once others have changed the files.
 */
export class PageFiles {
  readonly group: GroupId;
  readonly custody: DatabaseCustody;
  readonly directory: StateDirectory;
  readonly #parts: Parts;
  readonly #disk: Disk;
  readonly #custodyNow: () => DatabaseCustody;
  /** Both ends of `main.state`. Each checkpoint changes one of them. */
  readonly #record: Uint8Array;

  /** With `isHeldBack`, the caller keeps a machine from opening the files. */
  constructor(parts: Parts, group: GroupId, isHeldBack: boolean = false) {
    const { disk, clock, storage } = parts.node.opened;
    this.#parts = parts;
    this.#disk = disk;
    this.group = group;
    this.#custodyNow = () => (isHeldBack ? { kind: 'closed' } : custodyOf(parts, group));
    this.custody = this.#custodyNow();
    this.directory =
      this.custody.kind === 'ended'
        ? new StateDirectory(parts.node.history.options, String(group))
        : new StateDirectory({ disk, clock, path: storage.directory.databaseLocation(group) });
    this.#record = this.#readRecord();
  }

  /** Reads and checks `main.state`. */
  async readState(): Promise<StateFinding> {
    const { custody, directory } = this;
    if (custody.kind === 'none') return { kind: 'unwritten' };
    // A running checkpoint may only append to the file, and so leave any damage in it.
    const isReadable = custody.kind === 'open' && directory.exists('main.state');
    if (directory.exists('main.state.next') && !isReadable) return { kind: 'interrupted' };
    if (!directory.exists('main.state'))
      return { kind: this.#hasHadCheckpoint() ? 'damaged' : 'unwritten' };
    const state = (await this.#decodeState()) ?? (await this.#decodeState());
    return state === null ? { kind: 'damaged' } : { kind: 'intact', ...state };
  }

  /** Like `readState`, but an open machine has the state in memory, and keeps it current. */
  async findState(): Promise<StateFinding> {
    if (this.custody.kind !== 'open') return this.readState();
    const { mark, sums, problem } = this.custody.machine.main;
    if (mark !== null) return { kind: 'intact', mark, sums };
    return { kind: problem === null ? 'unwritten' : 'damaged' };
  }

  /** Checks a run against the result of `findState`. */
  readRun({ sums }: StoredState, run: number): PageRun {
    this.#checkUnchanged();
    const first = run * RUN_PAGES + 1;
    const count = Math.max(0, Math.min(RUN_PAGES, sums.pageCount - first + 1));
    runBuffer ??= new Uint8Array(STEP_BYTES);
    const read = this.#read(runBuffer.subarray(0, count * PAGE_BYTES), run * STEP_BYTES);
    const intact = new Map<number, Uint8Array>();
    const damaged: number[] = [];
    for (let at = 0; at < count; at++) {
      const page = first + at;
      const bytes = runBuffer.subarray(at * PAGE_BYTES, (at + 1) * PAGE_BYTES);
      // One bad sector fails the read of the whole run.
      const isRead =
        (at + 1) * PAGE_BYTES <= read || this.#read(bytes, (page - 1) * PAGE_BYTES) === PAGE_BYTES;
      if (isRead && sums.accepts(page, bytes)) intact.set(page, bytes);
      else damaged.push(page);
    }
    return { intact, damaged };
  }

  /** Returns the pages for reading in any order. */
  pagesOf({ sums }: StoredState): BaseFile {
    const pages = new StoredPages({ read: (into, position) => this.#read(into, position) }, sums);
    const read: BaseFile['read'] = (page, into, at) => {
      this.#checkUnchanged();
      pages.read(page, into, at);
    };
    return { pageCount: sums.pageCount, read };
  }

  /** Writes those of the `offered` pages that have the right checksum, and returns their number. */
  *patch({ sums }: StoredState, offered: ReadonlyMap<number, Uint8Array>): Task<number> {
    const { directory } = this;
    this.#checkUnchanged();
    const fitting = [...offered].filter(([page, bytes]) => {
      if (page === 1) toDisk(bytes, sums.firstPage.stamp);
      return page <= sums.pageCount && sums.accepts(page, Uint8Array.from(bytes));
    });
    if (fitting.length === 0) return 0;
    if (sizeLeft(this.#disk, directory.pathOf('main.db')) < sums.pageCount * PAGE_BYTES)
      accountOf(this.#disk).requireRoom(directory.path, fitting.length * PAGE_BYTES, 'copy');
    const isNew = !directory.exists('main.db');
    const file = isNew ? directory.create('main.db') : directory.open('main.db');
    try {
      // Other threads drop what they have read ahead.
      sums.begin();
      try {
        for (const [page, bytes] of fitting) file.write(bytes, (page - 1) * PAGE_BYTES);
      } finally {
        sums.end();
      }
      yield (resume) =>
        synced(file)((error) => {
          // The failure may have dropped the pages of a checkpoint too.
          if (error !== null) this.#parts.node.host.fail(error);
          resume(error);
        });
    } finally {
      file.close();
    }
    if (isNew) yield directory.synced();
    return fitting.length;
  }

  #hasHadCheckpoint(): boolean {
    const { custody, group } = this;
    const { history, host, opened } = this.#parts.node;
    if (this.directory.exists('main.db')) return true;
    if (custody.kind === 'open') return custody.machine.main.mark !== null;
    if (custody.kind === 'ended') return history.hasLastState(group);
    const hosted = host.groups.all.get(group);
    // A snapshot becomes `main.db` only when its group wakes.
    if (hosted === undefined || opened.snapshots.list(group).length > 0) return false;
    return Math.max(hosted.durable ?? 0, hosted.log?.mark?.index ?? 0) > 0;
  }

  /** A read error looks like damage here, so the caller tries twice. */
  async #decodeState(): Promise<StoredState | null> {
    const file = this.directory.open('main.state');
    return finished(readStateFile(file, this.directory.clock))
      .catch(nullIf('corrupt', 'wrong-version'))
      .finally(() => file.close());
  }

  #checkUnchanged(): void {
    this.#parts.scope.signal.throwIfAborted();
    const { custody } = this;
    const now = this.#custodyNow();
    const isSame =
      custody.kind === 'open'
        ? now.kind === 'open' && now.machine === custody.machine
        : now.kind === custody.kind &&
          !this.directory.exists('main.state.next') &&
          equalBytes(this.#record, this.#readRecord());
    if (!isSame) throw changing();
  }

  #readRecord(): Uint8Array {
    const path = this.directory.pathOf('main.state');
    const position = Math.max(0, sizeLeft(this.#disk, path) - RECORD_BYTES);
    return Buffer.concat([
      readPart(this.#disk, path, { into: new Uint8Array(STATE_HEAD_BYTES), position: 0 }),
      readPart(this.#disk, path, { into: new Uint8Array(RECORD_BYTES), position }),
    ]);
  }

  #read(into: Uint8Array, position: number): number {
    return readPart(this.#disk, this.directory.pathOf('main.db'), { into, position }).length;
  }
}
