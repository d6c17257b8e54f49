import { QuorliteError } from '../base/errors.ts';
import type { Cancellation } from '../storage/hash-file.ts';
import type { BaseFile } from './base-file.ts';

/** A version that can be read until it is released. */
export interface PinnedVersion {
  readonly version: number;
  /** Number of pages in this version of the database. */
  readonly pageCount: number;
  release(): void;
}

/** The part of `PageVersions` that checkpoints and copies use. */
export interface VersionedPages {
  /** Keeps the newest committed version readable until `release`. */
  pin(): PinnedVersion;
  /** Copies a page as of a pinned version; one that was never written is zeros. */
  readPage(page: number, version: number, into: Uint8Array, at: number): void;
  /** Returns the pages changed after `version` and up to version `until`, in ascending order. */
  changedSince(version: number, until: number): readonly number[];
  /** `page` of `main.db` is about to be overwritten: keeps it for readers that still need it. */
  preserve(page: number): void;
  /** Reports that `main.db` now contains every page as of `version`. */
  checkpointed(version: number): void;
  /** Reports that `main.db` was replaced with a different state. */
  reset(state: { readonly committed: number }): void;
}

/** All pages as of the version that was committed when this object was created. */
export class PinnedPages implements BaseFile {
  readonly #versions: VersionedPages;
  readonly #pin: PinnedVersion;
  readonly #life: Cancellation;

  /** `life` is cancelled when `versions` is reset to a different state. */
  constructor(versions: VersionedPages, life: Cancellation) {
    this.#versions = versions;
    this.#pin = versions.pin();
    this.#life = life;
  }

  get version(): number {
    return this.#pin.version;
  }

  get pageCount(): number {
    return this.#pin.pageCount;
  }

  read(page: number, into: Uint8Array, at: number): void {
    this.check();
    this.#versions.readPage(page, this.version, into, at);
  }

  /** @throws {QuorliteError} `not-ready` when the state was replaced */
  check(): void {
    if (this.#life.cancelled) {
      throw new QuorliteError(
        'not-ready',
        'Cannot save the database: it was replaced by a snapshot in the meantime',
      );
    }
  }

  release(): void {
    this.#pin.release();
  }
}
