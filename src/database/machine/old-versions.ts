/**
 * A volume's mount reads the old pages of a large commit from its node, until the application has
 * checkpointed its WAL. Those pages take no room while `main.db` has them, but a checkpoint of the
 * node must copy them. So that checkpoint waits for the application's. After a minute it goes ahead
 * if the copy fits, because the log must not grow for as long as a reader lasts.
 */

import { accountOf } from '../../base/disk/account.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import type { PinnedPages } from '../../sqlite/pages/versioned-pages.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';

/** How long checkpoints wait, although there is room for the copy. */
const WAIT_MS = 60_000;

/** What `OldVersions` uses of its database. */
export interface OldVersionsParts {
  readonly main: MainFile;
  readonly versions: PageVersions;
  readonly clock: Clock;
}

/** The pinned versions of one database for which its checkpoints wait. */
export class OldVersions {
  readonly #parts: OldVersionsParts;
  readonly #pinned = new Set<PinnedPages>();
  /** When the first checkpoint was put off for the present versions. */
  #putOffAt: number | null = null;

  constructor(parts: OldVersionsParts) {
    this.#parts = parts;
  }

  get isEmpty(): boolean {
    return this.#pinned.size === 0;
  }

  add(pages: PinnedPages): void {
    this.#pinned.add(pages);
  }

  /** Releases a version. Returns whether a checkpoint was put off, and is due now. */
  release(pages: PinnedPages): boolean {
    pages.release();
    this.#pinned.delete(pages);
    if (!this.isEmpty || this.#putOffAt === null) return false;
    this.#putOffAt = null;
    return true;
  }

  /** Whether `pages` can still be read. */
  has(pages: PinnedPages): boolean {
    return this.#pinned.has(pages);
  }

  /** Call it when the database is replaced or closed. */
  clear(): void {
    for (const pages of this.#pinned) this.release(pages);
  }

  /**
   * Returns the room for the pages that a checkpoint would copy now, or null if there are none.
   *
   * @throws {QuorliteError} `not-ready` or `disk-full` if the checkpoint must wait, or `disk`
   */
  admitCheckpoint(): Disposable | null {
    const { main, clock } = this.#parts;
    const bytes = this.#pinned.values().reduce((sum, one) => sum + this.#copiedBytesOf(one), 0);
    if (bytes === 0) return null;
    this.#putOffAt ??= clock.now();
    if (clock.now() < this.#putOffAt + WAIT_MS)
      throw new QuorliteError('not-ready', 'the application has yet to checkpoint its WAL');
    try {
      return accountOf(main.place.disk).reserve(main.place.path, bytes, 'accepted');
    } catch (error) {
      if (!hasCode(error, 'disk-full')) throw error;
      const text = 'until the application checkpoints its WAL, the old pages must be copied';
      throw new QuorliteError('disk-full', `${text}: ${messageOf(error)}`);
    }
  }

  /** Returns the most that the next checkpoint overwrites or cuts off of a version. */
  #copiedBytesOf({ version, pageCount }: PinnedPages): number {
    const { main, versions } = this.#parts;
    if (versions.committed === version) return 0;
    // Until its first checkpoint, a version can also have pages in the tail of `main.db`.
    const storedCount = versions.saved > version ? Math.min(pageCount, main.pageCount) : pageCount;
    const commonCount = Math.min(storedCount, versions.committedPageCount);
    const changed = versions.changedSince(Math.max(version, versions.saved), versions.committed);
    const overwritten = changed.filter((page) => page <= commonCount);
    return (overwritten.length + storedCount - commonCount) * PAGE_BYTES;
  }
}
