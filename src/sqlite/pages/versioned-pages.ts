import type { Cancellation } from '../../base/disk/hash-file.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { BaseFile } from './base-file.ts';
import type { SpillLoan, WalContent } from './spill-loan.ts';

/** A database version that stays readable until `release` is called. */
export interface PinnedVersion {
  readonly version: number;
  /** Number of pages in this version of the database. */
  readonly pageCount: number;
  release(): void;
}

/** Access to current and older versions of database pages, for checkpoints and snapshots. */
export interface VersionedPages {
  /** Keeps the newest committed version readable until `release`. */
  pin(): PinnedVersion;
  /** Copies a page as of a pinned version. A page that was never written reads as zeros. */
  readPage(page: number, version: number, into: Uint8Array, at: number): void;
  /** Returns the pages changed after `version` and up to version `until`, in ascending order. */
  changedSince(version: number, until: number): readonly number[];
  /** Whether `pin` keeps an earlier version, which unlike a reader's cannot be revoked. */
  isPinnedBefore(version: number): boolean;
  /** Call before overwriting `page` in `main.db`. Keeps its old content if readers need it. */
  preserve(page: number): void;
  /** Frees the place of `page` in the tail of `main.db`, unless it has the page as of `kept`. */
  vacateTail(page: number, kept: number | 'none'): void;
  /** Returns the temporary file as room for a WAL, or null if that would save none. */
  offerSpill(wal: WalContent): SpillLoan | null;
  /** Reports that `main.db` now contains every page as of `version`, which must be pinned. */
  checkpointed(version: number): void;
  /** Discards all versions. Call it after a snapshot has replaced `main.db`. */
  reset(state: { readonly committed: number }): void;
}

/** All pages as of the version that was committed when this object was created. */
export class PinnedPages implements BaseFile {
  readonly #versions: VersionedPages;
  readonly #pin: PinnedVersion;
  readonly #cancellation: Cancellation;
  readonly #onFailure: (error: unknown) => void;
  #isReleased = false;

  /**
   * If a snapshot replaces the database, these pages become invalid. The caller must then signal
   * that through `cancellation`. `onFailure` gets each error that `read` throws.
   */
  constructor(
    versions: VersionedPages,
    cancellation: Cancellation,
    onFailure: (error: unknown) => void = () => {},
  ) {
    this.#onFailure = onFailure;
    this.#versions = versions;
    this.#pin = versions.pin();
    this.#cancellation = cancellation;
  }

  get version(): number {
    return this.#pin.version;
  }

  get pageCount(): number {
    return this.#pin.pageCount;
  }

  read(page: number, into: Uint8Array, at: number): void {
    this.check();
    try {
      this.#versions.readPage(page, this.version, into, at);
    } catch (error) {
      this.#onFailure(error);
      throw error;
    }
  }

  /** @throws {QuorliteError} `not-ready` if a snapshot has replaced the database */
  check(): void {
    if (this.#cancellation.cancelled) {
      throw new QuorliteError(
        'not-ready',
        'Cannot read the database: a snapshot replaced its contents while they were being read',
      );
    }
  }

  /** Further calls do nothing. */
  release(): void {
    if (!this.#isReleased) this.#pin.release();
    this.#isReleased = true;
  }
}
