/**
 * Turns the changes of a SQLite file, its WAL and its journal into commits of a database.
 *
 * After each call, the database is what SQLite would find if it recovered these files. A method
 * that cannot keep that true returns false, and the files must then be kept as bytes.
 */

import { equalBytes } from '../../base/pure/bytes.ts';
import type { VolumeContext } from './context.ts';
import type { Inode } from './inode.ts';
import { MainFile } from './main-file.ts';
import { pageAt, pagesAfter, PageSet, pagesIn, piecesOf } from './page-set.ts';
import type { ByteRange } from './ports.ts';
import { PAGE_BYTES, type Steps } from './protocol.ts';
import {
  isHot,
  isJournalHeader,
  JOURNAL_END_BYTES,
  superJournalIn,
  restoreHeader,
  unstoredHeaderOf,
  usablePageCount,
  WAL,
} from './sqlite-format.ts';
import { WalIndex } from './wal-index.ts';

/** The commits of one SQLite file. Each `on…` method is called after its change. */
export class CommitFinder {
  readonly inode: Inode;
  readonly main: MainFile;
  /** The WAL and the journal that SQLite has made beside the file. */
  readonly companions: Map<'wal' | 'journal', Inode> = new Map();
  /** SQLite would roll a `hot` journal back. A `joint` one is stored, and its commit decided. */
  journal: 'idle' | 'hot' | 'joint' = 'idle';
  readonly #context: VolumeContext;
  /** The size of the database. */
  #pageCount: number;
  #wal: WalIndex | null = null;
  /** The pages of the main file that were written or cut off under the journal, or the WAL. */
  #touched = new PageSet();
  /** The pages that a checkpoint has written since their last commit. */
  #checkpointed = new PageSet();

  constructor(context: VolumeContext, inode: Inode, pageCount: number) {
    this.inode = inode;
    this.main = new MainFile(inode, context.scratch, pageCount);
    this.#context = context;
    this.#pageCount = pageCount;
  }

  /** The bytes of the main file from here on mean nothing to SQLite. */
  get committedBytes(): number {
    return this.#pageCount * PAGE_BYTES;
  }

  /** Whether a write to the WAL at `position` touches a frame that is committed. */
  isCommittedInWal(position: number): boolean {
    return position >= WAL.headerBytes && position < (this.#wal?.committedBytes ?? 0);
  }

  /** Without a journal, only a checkpoint may write, and its pages have been sent. */
  onMainWritten(range: ByteRange): boolean {
    // SQLite can leave the journal of a decided commit behind, and go on without one.
    const hasJournal = this.journal === 'hot' && this.companions.get('journal')?.opens !== 0;
    for (const page of pagesIn(range)) {
      this.#touched.add(page);
      if (hasJournal) continue;
      if (this.#wal?.has(page) !== true) return false;
      this.#checkpointed.add(page);
    }
    return true;
  }

  /** SQLite shortens a file after its commit, in a rollback, and in a checkpoint. */
  onMainCut(size: number): boolean {
    if (size >= this.committedBytes) return true;
    if (size === 0 || size % PAGE_BYTES !== 0) return false;
    this.#touched.addAll(pagesAfter({ after: size / PAGE_BYTES, last: this.#pageCount }));
    return this.journal !== 'idle' || this.#hasWalCommits;
  }

  *onJournalWritten(position: number, data: Uint8Array): Steps<boolean> {
    if (this.#hasWalCommits) return false;
    if (position > 0) return true;
    if (!isJournalHeader(data)) return false;
    if (!isHot(data)) return yield* this.onJournalEnded();
    this.journal = 'hot';
    return true;
  }

  /** The journal was deleted, emptied or zeroed. After a rollback, the pages are the old ones. */
  *onJournalEnded(): Steps<boolean> {
    if (this.journal === 'idle') return true;
    this.journal = 'idle';
    const changed = this.#touched;
    this.#touched = new PageSet();
    return yield* this.#send(changed);
  }

  /** The name of the super-journal that decides the transaction under way, or null. */
  get superJournal(): string | null {
    const journal = this.companions.get('journal');
    if (journal === undefined || this.journal !== 'hot') return null;
    const length = Math.min(journal.size, JOURNAL_END_BYTES);
    return superJournalIn(
      this.#context.scratch.read(journal.ino, { position: journal.size - length, length }),
    );
  }

  /** Sends the pages of a transaction that is not decided. The store must have its journal. */
  *prepare(): Steps<boolean> {
    const pageCount = usablePageCount(yield* this.#read([1]));
    // The journal lacks the pages that the commit cuts off, so a rollback needs them in the file.
    if (pageCount === null || pageCount < this.#pageCount) return false;
    const isSent = yield* this.onJournalEnded();
    this.journal = 'joint';
    return isSent;
  }

  *onWalWritten(wal: Inode, { position, length }: ByteRange): Steps<boolean> {
    if (this.journal !== 'idle') return false;
    if (position >= WAL.headerBytes) return yield* this.#followWal(position);
    // SQLite writes the header alone. More bytes are a copy of another WAL.
    if (position !== 0 || length !== WAL.headerBytes || !(yield* this.onWalEnded())) return false;
    const { scratch } = this.#context;
    this.#wal = WalIndex.of({
      size: () => wal.size,
      read: (range) => scratch.read(wal.ino, range),
    });
    return yield* this.#followWal(WAL.headerBytes);
  }

  *onWalCut(size: number): Steps<boolean> {
    if (size < WAL.headerBytes) return yield* this.onWalEnded();
    return !this.isCommittedInWal(size) && (yield* this.#followWal(size));
  }

  /**
   * The WAL was restarted, emptied or deleted, so the main file is the whole truth. Compares all
   * pages that the WAL has touched with the database, and sends those that differ.
   */
  *onWalEnded(): Steps<boolean> {
    const wal = this.#wal;
    this.#wal = null;
    if (wal === null || this.journal !== 'idle') return true;
    this.#touched.addAll(wal.pages);
    const differing = yield* this.#differing(this.#touched);
    // Only an unannounced or unwritten commit may differ. Anything else is a mistake of this class.
    for (const page of wal.lastPages) this.#checkpointed.delete(page);
    for (const page of differing)
      if (this.#checkpointed.has(page)) yield* this.#context.outbox.notice(this.inode, 'repaired');
    this.#touched = new PageSet();
    this.#checkpointed = new PageSet();
    return yield* this.#send(differing);
  }

  get #hasWalCommits(): boolean {
    return this.#wal !== null && this.#wal.pageCount !== null;
  }

  *#followWal(position: number): Steps<boolean> {
    if (this.#wal === null) return false;
    const changed = new PageSet();
    this.#wal.onChanged(position, changed);
    if (this.#checkpointed.size > 0) for (const page of changed) this.#checkpointed.delete(page);
    return yield* this.#send(changed);
  }

  *#differing(pages: PageSet): Steps<PageSet> {
    const differing = new PageSet();
    for (const { numbers } of piecesOf(pages, (page) => page <= this.#pageCount)) {
      const own = yield* this.main.readPages(numbers);
      const stored = yield* this.main.fetch(numbers);
      if (numbers[0] === 1) restoreHeader(own, this.main.link.header);
      for (const [at, page] of numbers.entries())
        if (!equalBytes(pageAt(own, at), pageAt(stored, at))) differing.add(page);
    }
    return differing;
  }

  /** Commits the pages `changed`. The size is that in page 1, as the file shrinks only later. */
  *#send(changed: PageSet): Steps<boolean> {
    if (changed.size === 0) return true;
    const { outbox, limits } = this.#context;
    const first = changed.has(1) ? yield* this.#read([1]) : null;
    const pageCount = first === null ? this.#pageCount : usablePageCount(first);
    if (pageCount === null || !this.#fits(pageCount)) return false;
    // SQLite never writes some new pages, and a commit that is taken back may have cut off others.
    changed.addAll(pagesAfter({ after: this.#pageCount, last: pageCount }));
    // A reader of an older snapshot still needs the main file as it is.
    yield* this.main.preserve(changed);
    yield* this.main.preserve(pagesAfter({ after: pageCount, last: this.#pageCount }));
    this.#pageCount = pageCount;
    if (first !== null) this.#takeHeader(first);
    this.inode.touch(this.#context.nowNs());
    if (changed.size > limits.commitPages) yield* this.#rewrite();
    else yield* this.#commit(changed);
    outbox.mustWait = true;
    return true;
  }

  /** Whether the files agree with the size in page 1. */
  #fits(pageCount: number): boolean {
    if (this.#hasWalCommits) return pageCount === this.#wal?.pageCount;
    return pageCount * PAGE_BYTES <= this.inode.size;
  }

  *#commit(changed: PageSet): Steps {
    const { token, header } = this.main.link;
    const stamp = { timeNs: this.inode.mtimeNs, header };
    for (const { numbers, isLast } of piecesOf(changed, (page) => page <= this.#pageCount))
      yield { kind: 'commit', token, stamp, numbers, data: yield* this.#read(numbers), isLast };
  }

  /** Fills a new database, and then lets the file name that. No node must hold it all in memory. */
  *#rewrite(): Steps {
    const { outbox, newToken } = this.#context;
    const old = this.main.link;
    const token = newToken();
    yield { kind: 'create', token, path: this.inode.path };
    const all = pagesAfter({ after: 0, last: this.#pageCount });
    for (const { numbers, isLast } of piecesOf(all, () => true))
      yield { kind: 'fill', token, data: yield* this.#read(numbers), isLast };
    this.inode.database = { ...old, token };
    outbox.save(this.inode);
    outbox.add({ kind: 'release', token: old.token });
  }

  /** Notes the header in page 1. A new journal mode is stored at once, and a new counter later. */
  #takeHeader(first: Uint8Array): void {
    const { link } = this.main;
    const header = unstoredHeaderOf(first);
    this.inode.database = { ...link, header };
    if (header[0] !== link.header[0]) this.#context.outbox.save(this.inode);
  }

  /** Returns the committed content of pages. */
  #read(numbers: readonly number[]): Steps<Uint8Array> {
    return this.main.readPages(numbers, (page) => this.#wal?.read(page) ?? null);
  }
}
