/**
 * A replicated database as a file of SQLite. SQLite's shared lock takes a snapshot, its reserved
 * lock takes the database's write lock, and its commit returns when a majority has the pages.
 *
 * SQLite keeps its cache for as long as the change counter in page 1 stays the same, and its
 * statements for as long as the schema version does. It gets a counter of this connection's own,
 * and a version with an offset that grows whenever another database takes this one's place.
 *
 * A commit that the cluster refuses is an I/O error to SQLite, which then rolls back all its files.
 */

import { assert } from '../../../base/pure/assert.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { View } from '../../../server/driver/protocol.ts';
import { PAGE_BYTES } from '../../../sqlite/pages/base-file.ts';
import {
  addToSchemaVersion,
  counterIn,
  pageCountIn,
  setCounters,
  toPlain,
} from '../../../sqlite/pages/first-page.ts';
import { type Heap, LOCK, type VirtualFile } from '../../../sqlite/wasm/files.ts';
import { ChangedPages } from './changed-pages.ts';
import type { RemotePages } from './remote-pages.ts';

/** The connection that has opened a file. */
export interface FileOwner {
  readonly timeoutMs: number;
  /** Why a lock or a commit was refused, or `stale` if a new snapshot would help. */
  refusal: QuorliteError | 'stale' | null;
  /** The databases that have committed a transaction which has then failed in another one. */
  readonly kept: Set<string>;
  /** Returns the changed rows of the transaction that `file` commits, or null if not recorded. */
  takeRows(file: ReplicatedFile): readonly Uint8Array[] | null;
  pragma(
    file: ReplicatedFile,
    name: string,
    value: string | null,
  ): ReturnType<VirtualFile['pragma']>;
  onClose(file: ReplicatedFile): void;
}

/** No database changes its schema this often between two of its states. */
const SCHEMA_OFFSET = 0x10_0000;

/** One connection's file. */
export class ReplicatedFile implements VirtualFile {
  readonly pages: RemotePages;
  recordsRows = false;
  /** Counts the snapshots with writes of others. */
  changes = 0;
  /** Whether an earlier statement took the snapshot. As in SQLite, a write then never waits. */
  hasRead = false;
  readonly #heap: Heap;
  readonly #owner: FileOwner;
  readonly #changed = new ChangedPages();
  /** Page 1 of the snapshot, as SQLite gets it. It has no meaning in an empty database. */
  readonly #first = Buffer.alloc(PAGE_BYTES);
  readonly #page = Buffer.alloc(PAGE_BYTES);
  #level: number = LOCK.none;
  #schemaOffset = 0;
  /** The pages in the snapshot, and in the file with its changes. */
  #stored = 0;
  #pageCount = 0;
  /** What has become of the pages of the current transaction. */
  #state: 'unchanged' | 'written' | 'sent' | 'refused' = 'unchanged';
  /** Whether SQLite reads an old state, made of the snapshot and `#changed`, until it unlocks. */
  #isBehind = false;

  constructor(heap: Heap, pages: RemotePages, owner: FileOwner) {
    this.#heap = heap;
    this.pages = pages;
    this.#owner = owner;
  }

  get isLocked(): boolean {
    return this.#level !== LOCK.none;
  }

  get isWriting(): boolean {
    return this.#level >= LOCK.reserved;
  }

  /** Takes a new snapshot. Call it only outside a transaction. @throws {QuorliteError} */
  refresh(): void {
    const view = this.pages.begin(this.#owner.timeoutMs);
    if (view.content !== 'same') this.#takeFirstPage(view);
    this.#adopt(view);
  }

  /** Takes the write lock before SQLite asks for it. @throws {QuorliteError} */
  reserve(): void {
    if (!this.pages.isReusable) this.refresh();
    if (!this.pages.lock(this.#owner.timeoutMs, true)) this.refresh();
  }

  /** Releases the write lock, unless SQLite uses it. */
  unreserve(): void {
    if (this.#level < LOCK.reserved) this.pages.unlock();
  }

  lock(level: number): boolean {
    try {
      if (this.#level === LOCK.none && !this.pages.isReusable) this.refresh();
      const isNew = level >= LOCK.reserved && this.#level < LOCK.reserved;
      if (isNew && (this.#isBehind || !this.pages.lock(this.#owner.timeoutMs, !this.hasRead))) {
        this.#owner.refusal = 'stale';
        return false;
      }
    } catch (error) {
      this.#owner.refusal = QuorliteError.from(error, 'disk');
      return false;
    }
    this.#level = level;
    this.pages.isInUse = true;
    return true;
  }

  unlock(level: number): void {
    if (this.#level >= LOCK.reserved) this.pages.unlock();
    this.#level = level;
    this.pages.isInUse = level !== LOCK.none;
    if (level === LOCK.none) this.hasRead = false;
    if (this.#state === 'sent') {
      this.#owner.kept.add(this.pages.database);
      this.#isBehind = true;
      // SQLite has rolled its cache back, but may remember the counter of the commit.
      setCounters(this.#first, this.#nextCounter);
    }
    this.#state = 'unchanged';
    if (this.#isBehind && level !== LOCK.none) return;
    this.#isBehind = false;
    this.#changed.clear();
    this.#pageCount = this.#stored;
  }

  read(to: number, length: number, offset: number): number {
    const page = Math.floor(offset / PAGE_BYTES) + 1;
    if (page > this.#pageCount) return 0;
    const start = offset % PAGE_BYTES;
    const into = this.#heap.bytes.subarray(to, to + length);
    if (this.#changed.read(page, start, into)) return length;
    if (page === 1) this.#first.copy(into, 0, start);
    else if (page > this.#stored) into.fill(0);
    else if (length === PAGE_BYTES) this.pages.read(page, into);
    else {
      this.pages.read(page, this.#page);
      this.#page.copy(into, 0, start);
    }
    return length;
  }

  write(from: number, length: number, offset: number): void {
    if (length !== PAGE_BYTES || offset % PAGE_BYTES !== 0)
      throw new QuorliteError('invalid-request', `the pages must have ${PAGE_BYTES} bytes`);
    const page = offset / PAGE_BYTES + 1;
    if (this.#state === 'unchanged') this.#state = 'written';
    this.#changed.write(page, this.#heap.bytes.subarray(from, from + length));
    this.#pageCount = Math.max(this.#pageCount, page);
  }

  truncate(size: number): void {
    this.#pageCount = size / PAGE_BYTES;
    this.#changed.truncate(this.#pageCount);
  }

  size(): number {
    return this.#pageCount * PAGE_BYTES;
  }

  /** Sends a commit, which has raised the change counter. A rollback leaves the old one. */
  written(): boolean {
    // SQLite writes again only to roll back, after this file or another has failed to commit.
    if (this.#state !== 'written') return true;
    if (!this.#changed.read(1, 0, this.#page)) return true;
    if (this.#stored > 0 && counterIn(this.#page) === counterIn(this.#first)) return true;
    try {
      this.#commit(Buffer.from(this.#page));
      this.#state = 'sent';
    } catch (error) {
      this.#owner.refusal = QuorliteError.from(error, 'disk');
      this.#state = 'refused';
    }
    return this.#state === 'sent';
  }

  committed(): void {
    const isSent = this.#state === 'unchanged' || this.#state === 'sent';
    assert(
      isSent,
      () => `SQLite has finished a commit that ${this.pages.database} has not received`,
    );
    this.#state = 'unchanged';
  }

  pragma(name: string, value: string | null): ReturnType<VirtualFile['pragma']> {
    return this.#owner.pragma(this, name, value);
  }

  close(): void {
    this.#changed.clear();
    this.pages.close();
    this.#owner.onClose(this);
  }

  sync(): void {}

  #commit(first: Buffer): void {
    // In an empty database, SQLite has counted the schema version from 0.
    if (this.#stored === 0) this.#schemaOffset = 0;
    const pageCount = pageCountIn(first);
    const pages = [...this.#changed.numbers].filter((page) => page <= this.#stored);
    // SQLite need not write a page that one transaction both adds and frees.
    for (let page = this.#stored + 1; page <= pageCount; page++) pages.push(page);
    const contentOf = (page: number): Uint8Array => {
      if (!this.#changed.read(page, 0, this.#page)) this.#page.fill(0);
      if (page === 1) addToSchemaVersion(this.#page, -this.#schemaOffset);
      return this.#page;
    };
    const kept = pages.filter((page) => page <= pageCount).sort((a, b) => a - b);
    const commit = { pages: kept, contentOf, rows: this.#owner.takeRows(this) };
    const view = this.pages.commit(commit, this.#owner.timeoutMs);
    this.#first.set(first);
    this.#isBehind = view === null;
    if (view === null) return;
    this.#changed.clear();
    this.#adopt(view);
  }

  #adopt({ pageCount, recordsRows }: View): void {
    this.#stored = pageCount;
    this.#pageCount = pageCount;
    this.recordsRows = recordsRows;
  }

  /** It skips the number that a failed commit may have used, so that none stands for two states. */
  get #nextCounter(): number {
    return (counterIn(this.#first) + 2) >>> 0;
  }

  #takeFirstPage({ content, firstPage }: View): void {
    const counter = this.#nextCounter;
    if (content === 'replaced') this.#schemaOffset += SCHEMA_OFFSET;
    this.#first.set(firstPage);
    toPlain(this.#first, false);
    setCounters(this.#first, counter);
    addToSchemaVersion(this.#first, this.#schemaOffset);
    this.changes++;
  }
}
