/**
 * What a leader still executes on a full disk. Such writes use the files that the journal has
 * prepared, and all writes wait if those run out. So the writes end in this order:
 *
 * 1. Writes into free pages, when checkpoints no longer fit or the journal cannot renew its files.
 * 2. Deletions of rows, when the journal begins its last file.
 * 3. Deletions of a volume's files, at `LAST_FILE_SHARE` of that file.
 * 4. Headers and changes of the catalog, which drop databases, when half of that file is used.
 */

import type { NodeId } from '../../base/pure/ids.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import type { JournalStatus } from '../../replication/journal/journal-options.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { freePagesIn } from '../../sqlite/pages/first-page.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { onlyDeletes } from '../../sqlite/text/only-deletes.ts';

/** What a node with a full disk has left. */
export interface DiskReserve extends Pick<JournalStatus, 'spareBytes' | 'usedShare' | 'spaceLow'> {
  readonly freeBytes: number;
  /** Set if the disk is that of another voter, which a commit needs. */
  readonly voter?: NodeId;
}

/** What the rules need of their database. */
export interface FullDiskParts {
  /** Returns null unless the disk is full. */
  readonly reserve: () => DiskReserve | null;
  readonly versions: PageVersions;
  readonly memoryBytes: number;
  readonly isCatalog: boolean;
  readonly isOfVolume: () => boolean;
  readonly onFailure: (error: unknown) => void;
}

/**
 * A volume may use this much of the journal's last file, because deleting files may be its only way
 * out. A leader takes more than a mount admits, so that an admitted call ends.
 */
export const LAST_FILE_SHARE: Readonly<Record<'ofMounts' | 'ofLeaders', number>> = {
  ofMounts: 3 / 8,
  ofLeaders: 7 / 16,
};

/** A transaction may always change this much. */
const SMALL_CHANGE_BYTES = 1_048_576;

/** Every node makes files for a new row of the catalog's table of databases. */
const NEW_DATABASE = /^INSERT INTO databases\b/;

/** Returns what a node has left, or null unless its disk is full. */
export function reserveOf({ space, storage }: OpenedNode): DiskReserve | null {
  return space.low ? { ...storage.journal.status(), freeBytes: space.freeBytes } : null;
}

/** The rules for one database. */
export class FullDiskRules {
  readonly #parts: FullDiskParts;

  constructor(parts: FullDiskParts) {
    this.#parts = parts;
  }

  /** The other voter whose full disk limits this database's writes, or null. */
  get fullVoter(): NodeId | null {
    return this.#reserve()?.voter ?? null;
  }

  get admitsHeader(): boolean {
    const reserve = this.#reserve();
    return reserve === null || reserve.spareBytes > 0 || reserve.usedShare < 1 / 2;
  }

  /** The size of the pages that the next checkpoint writes. */
  get unsavedBytes(): number {
    return this.#parts.versions.usage.unsavedPages * PAGE_BYTES;
  }

  /** Whether a request may run. `changeBytesMax` then limits its transaction. */
  admits(work: Work, mayStayOpen: boolean): boolean {
    const { isCatalog, isOfVolume } = this.#parts;
    const reserve = this.#reserve();
    if (reserve === null) return true;
    if (isCatalog)
      return this.admitsHeader && !work.statements.some(({ sql }) => NEW_DATABASE.test(sql));
    const lastFileShare = isOfVolume() ? LAST_FILE_SHARE.ofLeaders : 0;
    if (reserve.spareBytes === 0 && reserve.usedShare >= lastFileShare) return false;
    if (work.isScript === true) return false;
    // A mount has asked for room before each call. Only a large commit takes several requests.
    if (isOfVolume()) return !mayStayOpen && this.#holdsSmallChange(reserve);
    // Pages do not show their purpose, so `PageTransaction` refuses those that enlarge the file.
    if (work.isPages === true) return this.#keepsUp(reserve);
    if (work.statements.every(onlyDeletes)) return this.#holdsSmallChange(reserve);
    return this.#freePageBytes >= SMALL_CHANGE_BYTES && this.#keepsUp(reserve);
  }

  /** The size of the pages that one transaction may change. Infinity unless the disk is full. */
  get changeBytesMax(): number {
    const reserve = this.#reserve();
    if (reserve === null) return Infinity;
    return Math.max(SMALL_CHANGE_BYTES, Math.min(reserve.spareBytes, reserve.freeBytes) / 2);
  }

  /** Whether clients' writes must run on a worker thread, the only place that measures them. */
  get needsWorker(): boolean {
    const { isCatalog, isOfVolume } = this.#parts;
    return this.#reserve() !== null && !isCatalog && !isOfVolume();
  }

  /** A mount asks the other voters itself, and the catalog must be able to replace them. */
  #reserve(): DiskReserve | null {
    const { isCatalog, isOfVolume } = this.#parts;
    const reserve = this.#parts.reserve();
    const isExempt = reserve?.voter !== undefined && (isCatalog || isOfVolume());
    return isExempt ? null : reserve;
  }

  /** Changed pages stay in memory until a checkpoint, and overflow into a file. */
  #holdsSmallChange({ freeBytes }: DiskReserve): boolean {
    if (freeBytes >= 2 * SMALL_CHANGE_BYTES) return true;
    return this.unsavedBytes < (this.#parts.memoryBytes * 3) / 4;
  }

  /** Whether the next checkpoint will fit, and so give back what a write takes of the journal. */
  #keepsUp({ freeBytes, spaceLow }: DiskReserve): boolean {
    return !spaceLow && this.unsavedBytes + SMALL_CHANGE_BYTES < freeBytes / 2;
  }

  get #freePageBytes(): number {
    const { versions, onFailure } = this.#parts;
    const first = Buffer.alloc(PAGE_BYTES);
    try {
      versions.readPage(1, Infinity, first, 0);
    } catch (error) {
      onFailure(error);
      return 0;
    }
    return freePagesIn(first) * PAGE_BYTES;
  }
}
