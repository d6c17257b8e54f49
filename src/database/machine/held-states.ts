import type { Cancellation } from '../../base/disk/hash-file.ts';
import { type Done, runTask } from '../../base/disk/task.ts';
import type { Clock, Timer } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { hashPages } from '../../sqlite/pages/hash-pages.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import { PinnedPages, type VersionedPages } from '../../sqlite/pages/versioned-pages.ts';

/** How long a database snapshot is kept for comparison with the snapshots of other nodes. */
const HOLD_MS = 60_000;

/**
 * Keeps temporary snapshots of the database. All nodes take them at the same log index, so that
 * their pages can be compared.
 */
export class HeldStates {
  readonly #main: MainFile;
  readonly #versions: VersionedPages;
  readonly #clock: Clock;
  readonly #states = new Map<Index, { readonly pages: PinnedPages; readonly timer: Timer }>();
  #cancellation: Cancellation = { cancelled: false };

  constructor(options: {
    readonly main: MainFile;
    readonly versions: VersionedPages;
    readonly clock: Clock;
  }) {
    this.#main = options.main;
    this.#versions = options.versions;
    this.#clock = options.clock;
  }

  /** Keeps a snapshot of the database as of entry `index`, which was just committed. */
  hold(index: Index): void {
    const pages = new PinnedPages(this.#versions, this.#cancellation);
    const timer = this.#clock.after(HOLD_MS, () => {
      this.#states.delete(index);
      pages.release();
    });
    this.#states.set(index, { pages, timer });
  }

  /**
   * Checks the database file for corruption. Then computes the hash of the snapshot that was taken
   * at log index `index`, and releases that snapshot.
   */
  hash(index: Index, done: Done<string>): void {
    const state = this.#states.get(index);
    if (state === undefined) {
      const error = new QuorliteError(
        'not-ready',
        `Cannot hash the database as of log index ${index}: this node has no such snapshot`,
      );
      done({ error, result: null });
      return;
    }
    const { pages, timer } = state;
    timer.cancel();
    this.#states.delete(index);
    const end: Done<string> = (outcome) => {
      pages.release();
      done(outcome);
    };
    this.#main.hash((checked) => {
      if (checked.error !== null) end(checked);
      else runTask(hashPages(pages, this.#clock), { cancelled: false }, end);
    });
  }

  /** Releases all snapshots. Called when the database is replaced or closed. */
  clear(): void {
    this.#cancellation.cancelled = true;
    this.#cancellation = { cancelled: false };
    for (const { pages, timer } of this.#states.values()) {
      timer.cancel();
      pages.release();
    }
    this.#states.clear();
  }
}
