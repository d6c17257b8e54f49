import { assert } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Heap } from '../wasm/files.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import { BodyReader, isBody } from './body.ts';
import { CutPages } from './cut-pages.ts';
import { Draft } from './draft.ts';
import { PageFrames } from './frames.ts';
import type { SharedContents } from './page-contents.ts';
import { PAGES_MAX, PageIndex, type SharedIndex, makeIndex } from './page-index.ts';
import { NO_GUARD, PageView } from './page-view.ts';
import type { Pin } from './pins.ts';
import { Pruner } from './pruner.ts';
import { type KeptState, ReaderPin, Readers, type State } from './readers.ts';
import type { RecentCommits } from './recent-commits.ts';
import { RewrittenPages } from './rewritten-pages.ts';
import { WRITER_SETTINGS } from './settings.ts';
import { type SlotMove, Slots } from './slots.ts';
import { SpillLoan, type WalContent } from './spill-loan.ts';
import type { PageUsage, PageVersionsOptions } from './versions-options.ts';
import { WriterFile } from './writer-file.ts';

/** The data that another thread needs to read page versions; it can be sent with `postMessage`. */
export interface SharedPages extends SharedIndex, SharedContents {
  readonly control: SharedArrayBuffer;
}

/** The pages that one log entry changed, with the resulting database version and page count. */
interface Entry extends State {
  readonly pages: readonly number[];
}

/**
 * Maximum number of snapshots kept for read transactions. Each snapshot and each reader thread
 * needs a slot in a table of fixed size. This limit keeps snapshots from taking all the slots.
 */
const KEPT_MAX = 64;

/**
 * Holds the recent versions of a database's pages. All other pages are in `main.db`. A version is
 * the Raft index of the log entry that made the change. Only one thread, the *owner*, may use this
 * object. Other threads read through a `PageReader`.
 *
 * On the leader, SQLite writes to the file that `openWriter` returns. Then `finish` encodes the
 * changes as the body of a log entry, and `finished` records that entry's index. On followers,
 * `apply` replays the entry. Readers see the changes only after `commit`. Until then, `dropAfter`
 * can undo them.
 *
 *     const body = versions.finish();
 *     if (body.length > 0) versions.finished(propose(body));
 */
export class PageVersions {
  /** No later entry has changed a page. This one may be uncommitted, or have changed none. */
  lastWrite: number;
  /** The version of the last checkpoint. `main.db` contains all changes up to it. */
  saved: number;
  /** Receives `lastChanges` at each checkpoint, before the saved versions can be evicted. */
  onSave: ((changes: ReadonlyMap<number, number>) => void) | null = null;
  /** Records the commits, from when it is set until `reset`. */
  recent: RecentCommits | null = null;
  readonly share: SharedPages;
  readonly readers: Readers = new Readers();
  readonly rewritten: RewrittenPages;
  readonly #base: BaseFile;
  readonly #index: PageIndex;
  readonly #slots: Slots;
  readonly #pruner: Pruner;
  readonly #newest: PageView;
  readonly #view: PageView;
  readonly #draft: Draft;
  readonly #spilledMax: number;
  #committed: State;
  /** Uncommitted entries, oldest first. */
  readonly #entries: Entry[] = [];
  readonly #cut = new CutPages();
  /** Pages of `main.db` that are being overwritten with a newer version. */
  readonly #overwritten = new Set<number>();
  /** Number of snapshots that `keep` has returned and that have not been released. */
  #keptCount = 0;
  /**
   * Incremented whenever pages change other than through SQLite's write connection. A connection
   * that was opened before an increment has a stale page cache.
   */
  #changes = 0;

  constructor(options: PageVersionsOptions) {
    const { base, committed, spillBytesMax, frames = new PageFrames(Infinity) } = options;
    this.#base = base;
    this.#index = new PageIndex(makeIndex());
    this.rewritten = new RewrittenPages(this, this.#index, base);
    this.#slots = new Slots({ ...options, frames }, this.#index, {
      reclaim: () => this.#reclaim(),
      evict: (slot) => this.#evict(slot),
      // Every transaction reads page 1.
      maySpill: (slot) => slot !== this.#index.head(1),
      onSpilled: (move) => this.#onSpilled(move),
      forceFree: () => this.#pruner.forceFree(),
      isShared: () => this.readers.hasOtherThreads,
    });
    this.share = { ...this.#index.share, ...this.#slots.share, control: this.readers.control };
    const { contents } = this.#slots;
    this.#pruner = new Pruner({ index: this.#index, readers: this.readers, slots: this.#slots });
    const sources = { index: this.#index, contents, base };
    this.#newest = new PageView(sources, NO_GUARD);
    this.#view = new PageView(sources, NO_GUARD);
    this.#draft = new Draft(this.#slots, {
      read: this.#newest.read.bind(this.#newest),
      slotOf: (page) => this.#index.head(page),
    });
    this.#spilledMax = Math.floor(spillBytesMax / PAGE_BYTES);
    this.#committed = { version: committed, pageCount: base.pageCount };
    this.saved = committed;
    this.lastWrite = committed;
    this.#publish(this.#committed);
    this.#draft.restart(base.pageCount);
  }

  /** The version that new readers see. */
  get committed(): number {
    return this.#committed.version;
  }

  get committedPageCount(): number {
    return this.#committed.pageCount;
  }

  /** Number of pages in the newest database version, committed or not. */
  get pageCount(): number {
    return this.#last.pageCount;
  }

  /**
   * Opens the database file for SQLite's single write connection. Close that connection before
   * calling `apply`, `discard`, `dropAfter` or `reset`, because these methods make its page cache
   * stale. If the connection is left open, its later writes fail.
   */
  openWriter(heap: Heap): WriterFile {
    const opened = this.#changes;
    return new WriterFile(heap, this.#draft, WRITER_SETTINGS, () => this.#changes === opened);
  }

  /** The number of written pages that are not yet part of a log entry. */
  get changedPages(): number {
    return this.#draft.size;
  }

  /**
   * Encodes the changes made since the last log entry as the body of a new entry. Call it only
   * between transactions. The body is empty if nothing changed.
   *
   * If the changes do not fit in `bytesMax`, further calls return the rest. All the resulting
   * entries must then be committed together.
   */
  finish(bytesMax: number = Number.POSITIVE_INFINITY): Uint8Array<ArrayBuffer> {
    return this.#draft.finish(bytesMax);
  }

  /**
   * Call after `finish` has encoded the pending page changes as a log entry. Stores those changes
   * as a new, uncommitted database version. `version` is the index of that log entry.
   */
  finished(version: number): void {
    this.#append(version, (take) => this.#draft.release(take));
  }

  /** Discards changes that are not yet in a log entry. Close the write connection first. */
  discard(): void {
    this.#changes++;
    this.#draft.restart(this.pageCount);
    this.#pruner.reclaim();
  }

  /**
   * Applies the log entry with index `version`, which becomes the newest uncommitted version. If a
   * transaction spans several entries, apply them one by one, and commit them together. A call that
   * throws changes nothing.
   *
   * @throws {QuorliteError} `corrupt` if `body` is malformed
   * @throws {DamagedPage} if a page that the entry modifies is damaged on disk
   */
  apply(version: number, body: Uint8Array): void {
    assert(
      this.#draft.size === 0,
      () => `Cannot apply log entry ${version}: this node has changes that are not yet in the log`,
    );
    const malformed = (): QuorliteError =>
      new QuorliteError('corrupt', `Cannot apply entry ${version}: its body is malformed`);
    if (!isBody(body, this.pageCount)) throw malformed();
    const draft = this.#draft;
    const reader = new BodyReader(body);
    try {
      while (!reader.isAtEnd) {
        reader.next();
        const start = draft.edit(reader.page, reader.isNew);
        reader.apply(this.#slots.bytes, start);
      }
      const first = draft.slotOf(1);
      if (first !== 0 && this.#slots.pageCountIn(first) > PAGES_MAX) throw malformed();
    } catch (error) {
      draft.restart(this.pageCount);
      throw error;
    }
    this.#changes++;
    this.#append(version, (take) => draft.releaseAll(take));
    draft.restart(this.pageCount);
  }

  /** Makes all versions up to `version` permanent, and visible to new readers. */
  commit(version: number): void {
    const { version: before, pageCount: pagesBefore } = this.#committed;
    assert(
      version >= before,
      () => `Version ${version} was committed after newer version ${before}`,
    );
    let count = 0;
    while ((this.#entries[count]?.version ?? Number.POSITIVE_INFINITY) <= version) count++;
    const entries = this.#entries.splice(0, count);
    const pageCount = entries.at(-1)?.pageCount ?? pagesBefore;
    this.#publish({ version, pageCount });
    for (const entry of entries) this.recent?.add(entry.version, entry.pages);
    for (const { pages } of entries) for (const page of pages) this.#pruner.prune(page);
    if (pageCount < pagesBefore) this.#cut.add(this.#committed, pagesBefore);
    // If the database shrank, also free unneeded versions of the pages that were cut off. The loop
    // above covers only pages that the log entries wrote.
    for (let page = pageCount + 1; page <= pagesBefore; page++) {
      if (this.#index.head(page) !== 0) this.#pruner.prune(page);
    }
    this.#pruner.reclaim();
    this.#slots.trim();
  }

  /**
   * Discards all versions after `version`. Also discards the changes that are not yet in a log
   * entry. The caller must close SQLite's write connection first.
   */
  dropAfter(version: number): void {
    const { version: committed } = this.#committed;
    assert(
      version >= committed,
      () => `Cannot roll back to version ${version}: version ${committed} is already committed`,
    );
    this.readers.revoke(version + 1, Number.POSITIVE_INFINITY);
    this.rewritten.forget();
    while (this.#last.version > version) {
      for (const page of this.#entries.pop()?.pages ?? []) {
        this.#pruner.remove(this.#index.head(page));
      }
    }
    this.discard();
  }

  /**
   * Keeps a snapshot of the committed version for later reads. The caller must release the snapshot
   * exactly once. The snapshot may be discarded earlier if space runs out.
   *
   * At most `KEPT_MAX` snapshots can be open. Pass a `share` below 1 to apply a lower limit.
   *
   * @throws {QuorliteError} `overloaded` if `share * KEPT_MAX` snapshots are already open
   */
  keep(share: number = 1): KeptState {
    if (this.#keptCount >= share * KEPT_MAX) {
      const message = `Cannot start a read transaction: too many are open (${this.#keptCount})`;
      throw new QuorliteError('overloaded', message);
    }
    this.#keptCount++;
    const number = this.readers.add();
    const pin = new ReaderPin(this.readers.control, number);
    pin.begin();
    return {
      version: pin.version,
      pageCount: pin.pageCount,
      get isHeld() {
        return pin.isHeld;
      },
      release: () => {
        this.#keptCount--;
        this.readers.remove(number);
      },
    };
  }

  /** Keeps the newest committed version readable until the pin is released. */
  pin(): Pin {
    return this.#pruner.pins.pin(this.#committed);
  }

  /** Keeps the newest version, committed or not, readable until the pin is released. */
  pinNewest(): Pin {
    return this.#pruner.pins.pin(this.#last);
  }

  /**
   * Copies `page`, as of database version `version`, into the buffer `into` at offset `at`. The
   * caller must keep that version readable with a pin. An unwritten page reads as zeros.
   *
   * @throws {DamagedPage}
   */
  readPage(page: number, version: number, into: Uint8Array, at: number): void {
    this.#view.version = version;
    this.#view.read((page - 1) * PAGE_BYTES, PAGE_BYTES, into, at);
  }

  /** Returns the pages changed after `version` and up to version `until`, in ascending order. */
  changedSince(version: number, until: number): number[] {
    const pages: number[] = [];
    const index = this.#index;
    for (let slot = 1; slot < this.#slots.end; slot++) {
      const page = index.page(slot);
      if (page === 0 || index.version(slot) <= version || this.#draft.slotOf(page) === slot) {
        continue;
      }
      if (index.find(page, until) === slot) pages.push(page);
    }
    return pages.sort((a, b) => a - b);
  }

  /**
   * Returns the pages that were written or cut off after `version`, each with the last committed
   * version that may have done so. Changes that precede `saved` may be missing.
   */
  lastChanges(version: number): Map<number, number> {
    const [index, changes] = [this.#index, this.#cut.after(version)];
    for (const page of this.changedSince(version, this.committed)) {
      const written = index.version(index.find(page, this.committed));
      changes.set(page, Math.max(written, changes.get(page) ?? 0));
    }
    return changes;
  }

  isPinnedBefore(version: number): boolean {
    return this.#pruner.pins.isOwnedBefore(version);
  }

  /**
   * Call before `page` of `main.db` is overwritten or truncated. Copies its old content to memory
   * if a reader still needs it. If that content is damaged, the affected reads are aborted.
   *
   * @throws {DamagedPage} if an affected read uses `pin()`, because such a read cannot be aborted
   */
  preserve(page: number): void {
    this.#overwritten.add(page);
    let oldest = Number.POSITIVE_INFINITY;
    for (let slot = this.#index.head(page); slot !== 0; slot = this.#index.older(slot)) {
      this.#index.setSaved(slot, false);
      oldest = this.#index.version(slot);
    }
    this.#pruner.observe(this.#committed);
    if (page > this.#base.pageCount || this.#pruner.pins.find(page, 0, oldest) === -1) return;
    const slot = this.#slots.take(page);
    try {
      this.#base.read(page, this.#slots.bytes, this.#slots.offsetOf(slot));
    } catch (error) {
      this.#slots.free(slot);
      if (!(error instanceof DamagedPage)) throw error;
      this.#pruner.revokeBefore(oldest, error);
      return;
    }
    this.#index.linkOldest(slot);
    this.#pruner.prune(page);
  }

  /** See `VersionedPages.vacateTail`. */
  vacateTail(page: number, kept: number | 'none'): void {
    this.#slots.vacateTail(page, kept === 'none' ? 0 : this.#index.find(page, kept));
  }

  /** See `VersionedPages.offerSpill`. */
  offerSpill(wal: WalContent): SpillLoan | null {
    return SpillLoan.offer(this.#slots, this.#index, wal);
  }

  /**
   * Called when a checkpoint has written all changes up to `version` to `main.db`. The written
   * pages may then be evicted from memory.
   */
  checkpointed(version: number): void {
    this.onSave?.(this.lastChanges(this.saved));
    this.#cut.forget(version);
    this.saved = version;
    this.rewritten.forget();
    this.#pruner.observe(this.#committed);
    for (const page of this.#overwritten) {
      const slot = this.#index.find(page, version);
      if (slot !== 0 && page <= this.#base.pageCount) this.#index.setSaved(slot, true);
      this.#pruner.prune(page);
    }
    this.#overwritten.clear();
    this.#slots.onSaved();
    this.#pruner.reclaim();
  }

  /**
   * Discards all page versions after a snapshot has replaced `main.db`. Reads in progress fail, and
   * reader threads must open the new file.
   */
  reset({ committed }: { readonly committed: number }): void {
    this.readers.revoke(0, Number.POSITIVE_INFINITY);
    this.#draft.restart(0);
    for (let slot = 1; slot < this.#slots.end; slot++) {
      if (this.#index.page(slot) !== 0) this.#pruner.remove(slot);
    }
    this.#entries.length = 0;
    this.recent = null;
    this.rewritten.forget();
    this.#overwritten.clear();
    this.#cut.forget(Infinity);
    this.saved = committed;
    this.lastWrite = committed;
    this.#publish({ version: committed, pageCount: this.#base.pageCount });
    this.discard();
  }

  /** Statistics for deciding whether a checkpoint is due. Scans every page in memory. */
  get usage(): PageUsage {
    const { contents, freeMemory, spilled } = this.#slots;
    return {
      unsavedPages: this.changedSince(this.saved, this.committed).length,
      memoryShare: 1 - freeMemory / contents.memorySlots,
      spilledBytes: spilled * PAGE_BYTES,
    };
  }

  trim(): boolean {
    return this.#slots.trim();
  }

  /** Frees the memory and the temporary file. Reads in progress fail. */
  close(): void {
    this.readers.revoke(0, Number.POSITIVE_INFINITY);
    this.#slots.close();
  }

  /** The newest state, committed or not. */
  get #last(): State {
    return this.#entries.at(-1) ?? this.#committed;
  }

  #publish(state: State): void {
    this.#committed = state;
    this.#index.reserve(state.pageCount);
    this.readers.publish(state);
    this.#pruner.observe(state);
  }

  /**
   * Adds an uncommitted version to the page index. The `release` function supplies the changed
   * pages. It must call `take` with each page number and the slot that stores the new content.
   */
  #append(version: number, release: (take: (page: number, slot: number) => void) => void): void {
    const { version: before } = this.#last;
    assert(version > before, () => `Entry ${version} is out of order: it follows entry ${before}`);
    let { pageCount } = this.#last;
    const pages: number[] = [];
    release((page, slot) => {
      this.rewritten.beforeChange(page);
      this.#index.link(slot, version);
      this.rewritten.afterChange(page);
      pages.push(page);
      if (page === 1) pageCount = this.#slots.pageCountIn(slot);
    });
    this.#entries.push({ version, pageCount, pages });
    if (pages.length > 0) this.lastWrite = Math.max(this.lastWrite, version);
  }

  #reclaim(): void {
    this.#pruner.observe(this.#committed);
    this.#pruner.reclaim();
    // If the temporary file is too large, abort the reads of the oldest version to free its pages.
    // Do this only once per call. The space may not be freed at once, so repeating until the file
    // is small enough could abort more reads than necessary.
    if (this.#slots.spilled > this.#spilledMax) this.#pruner.revokeOldest();
  }

  #evict(slot: number): boolean {
    const index = this.#index;
    const page = index.page(slot);
    if (page === 0 || this.#draft.slotOf(page) === slot) return false;
    // Do not evict page 1, which every transaction reads, or content that is not in main.db yet. Do
    // not evict a page version while an older one is in memory either: readers would then find the
    // older version instead of reading main.db.
    if (page === 1 || !index.isSaved(slot) || index.older(slot) !== 0) return false;
    this.#pruner.remove(slot);
    return true;
  }

  #onSpilled({ from, to }: SlotMove): void {
    const page = this.#index.page(from);
    if (this.#draft.slotOf(page) === from) {
      this.#draft.onSpilled({ from, to });
      return;
    }
    this.rewritten.beforeChange(page);
    this.#index.replace(from, to);
    this.rewritten.afterChange(page);
    this.#pruner.retire(from);
  }
}
