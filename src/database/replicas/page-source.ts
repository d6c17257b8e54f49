/**
 * Finds and reads the pages that a replica lacks. Changes since the last checkpoint are known from
 * the page versions in memory. Once a replica has asked, each checkpoint adds its pages to
 * `PageMarks`. A write therefore costs the same with and without replicas.
 */

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { emptyFirstPage, toPlain } from '../../sqlite/pages/first-page.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import type { KeptState } from '../../sqlite/pages/readers.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';
import { failureOf } from '../state/failure.ts';
import { PageMarks } from './page-marks.ts';
import { parseRevision, type Revision, revisionOf } from './revision.ts';

/** The share of a database's snapshots that replicas may take from transactions and backups. */
const SNAPSHOT_SHARE = 0.5;

/** The pages that turn a replica into one committed state. Call `release` exactly once. */
export interface PageUpdate {
  /** The replica's revision once it has these pages. */
  readonly revision: string;
  /** The size of the database, at least 1. */
  readonly pageCount: number;
  /** The page numbers in ascending order, or null for all. Unless empty, it begins with 1. */
  readonly pages: readonly number[] | null;
  /**
   * Set if the pages come from another node. Makes page 1 readable, and those from position `from`
   * to before `to`. It must be called in ascending order. @throws {QuorliteError}
   */
  readonly fetch?: (from: number, to: number) => Promise<void>;
  /** Copies a page, as a SQLite file in WAL mode has it. @throws {QuorliteError} */
  readonly read: (page: number, into: Uint8Array, at: number) => void;
  readonly release: () => void;
}

/** What `PageSource` needs from its database. */
export interface PageSourceOptions {
  readonly main: MainFile;
  readonly versions: PageVersions;
  readonly logger: Logger;
  /** Returns the digest at an applied entry, or null if that is too old or not applied. */
  readonly digestAt: (index: Index) => string | null;
  /** Returns the digest of the committed version. */
  readonly digest: () => string;
  readonly isBroken: () => boolean;
  /** Reports a failed read, which may mean that the database is damaged. */
  readonly onFailure: (error: unknown) => void;
}

/** Serves the replicas of one database on one node. */
export class PageSource {
  readonly #options: PageSourceOptions;
  #marks: PageMarks;
  #isClosed = false;
  /** The newest snapshot. Replicas that wake up together share it. */
  #shared: { readonly state: KeptState; users: number } | null = null;
  /** The last list of pages, which those replicas share too. */
  #last: { readonly key: string; readonly pages: readonly number[] | null } | null = null;

  /** Whether replicas used this database before it was last closed. */
  static wasUsed(main: MainFile): boolean {
    return main.place.disk.exists(pathOf(main));
  }

  constructor(options: PageSourceOptions) {
    const { versions } = options;
    this.#options = options;
    this.#marks = this.#load() ?? new PageMarks(versions.saved);
    versions.onSave = (changes) => this.#marks.add(changes);
  }

  /**
   * Returns the update from revision `from` to the committed state. If this node cannot prove what
   * `from` is, or what has changed since, the update has all pages.
   *
   * @throws {QuorliteError} `not-ready`, `overloaded`
   */
  update(origin: string, from: string): PageUpdate {
    const { versions, digest } = this.#options;
    this.#check();
    const base = this.#proven(origin, from);
    const pages = base === null ? null : this.#changedSince(base);
    if (base !== null && pages?.length === 0) {
      if (this.#marks.digestAt(base.index) === null) this.#marks.hold(base);
      const pageCount = Math.max(1, base.pageCount);
      return { revision: from, pageCount, pages, read: () => {}, release: () => {} };
    }
    if (this.#shared?.state.version !== versions.committed || !this.#shared.state.isHeld)
      this.#shared = { state: versions.keep(SNAPSHOT_SHARE), users: 0 };
    const shared = this.#shared;
    const { state } = shared;
    const to = { index: state.version, pageCount: state.pageCount, digest: digest() };
    shared.users++;
    this.#marks.hold(to);
    if (base !== null) this.#marks.release(base.index);
    return {
      revision: revisionOf(origin, to.digest, to),
      pageCount: Math.max(1, state.pageCount),
      pages,
      read: (page, into, at) => this.#read(state, page, into.subarray(at)),
      release: () => {
        if (--shared.users > 0) return;
        if (this.#shared === shared) this.#shared = null;
        state.release();
      },
    };
  }

  /** Forgets all changes. Call it when a snapshot has replaced the database. */
  restart(): void {
    this.#marks = new PageMarks(this.#options.versions.saved);
    this.#last = null;
  }

  /** Saves the marks after the last checkpoint. They need not be durable. */
  close(): void {
    const { main, versions, isBroken, logger } = this.#options;
    const { disk } = main.place;
    this.#isClosed = true;
    if (isBroken() || main.mark?.index !== versions.saved) return;
    try {
      if (disk.exists(pathOf(main))) disk.remove(pathOf(main));
      const file = disk.open(pathOf(main), 'create');
      try {
        file.write(this.#marks.encode(main.mark), 0);
      } finally {
        file.close();
      }
    } catch (error) {
      logger.warn?.('Cannot save the changed pages for replicas', { reason: messageOf(error) });
    }
  }

  #load(): PageMarks | null {
    const { main, logger } = this.#options;
    if (main.mark === null || !PageSource.wasUsed(main)) return null;
    try {
      return PageMarks.decode(main.place.disk.readAll(pathOf(main)), main.mark);
    } catch (error) {
      logger.warn?.('Cannot read the changed pages for replicas', { reason: messageOf(error) });
      return null;
    }
  }

  /** Returns the state that `text` names, if it is an earlier state of this very database. */
  #proven(origin: string, text: string): (Revision & { readonly digest: string }) | null {
    const claimed = parseRevision(text);
    if (claimed === null) return null;
    const digest = this.#marks.digestAt(claimed.index) ?? this.#options.digestAt(claimed.index);
    if (digest === null || revisionOf(origin, digest, claimed) !== text) return null;
    return { ...claimed, digest };
  }

  #changedSince(base: Revision): readonly number[] | null {
    const { versions } = this.#options;
    if (base.index >= versions.lastWrite) return [];
    const key = `${base.index} ${versions.committed}`;
    if (this.#last?.key !== key) this.#last = { key, pages: this.#list(base) };
    return this.#last.pages;
  }

  #list({ index, pageCount }: Revision): number[] | null {
    const { versions } = this.#options;
    if (index < this.#marks.since) return null;
    const end = versions.committedPageCount;
    const pages = new Set(versions.lastChanges(index).keys());
    if (index < versions.saved) for (const page of this.#marks.after(index)) pages.add(page);
    // SQLite does not write every page that it adds, and the replica may have old bytes there.
    for (let page = pageCount + 1; page <= end; page++) pages.add(page);
    if (pages.size > 0) pages.add(1);
    return [...pages].filter((page) => page <= end).sort((a, b) => a - b);
  }

  #read(state: KeptState, page: number, into: Uint8Array): void {
    this.#check();
    if (!state.isHeld) {
      const text = 'Cannot sync the replica: it read too slowly, and its snapshot expired';
      throw new QuorliteError('timeout', text);
    }
    try {
      if (state.pageCount === 0) into.set(emptyFirstPage());
      else this.#options.versions.readPage(page, state.version, into, 0);
    } catch (error) {
      this.#options.onFailure(error);
      throw failureOf(error);
    }
    if (page === 1) toPlain(into, true);
  }

  #check(): void {
    if (!this.#isClosed && !this.#options.isBroken()) return;
    const text = 'Cannot sync the replica: the database on this node is closed or being replaced';
    throw new QuorliteError('not-ready', text);
  }
}

function pathOf(main: MainFile): string {
  return `${main.place.path}/replicas.marks`;
}
