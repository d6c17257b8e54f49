/**
 * An interactive transaction begins on the main thread. SQLite cannot move an open transaction to
 * another connection, so if it outgrows that thread, a worker runs its requests again. They must
 * give the results that the client has seen. Otherwise the transaction fails.
 *
 * A transaction runs on top of earlier writes that may not be committed yet, and its client must
 * not learn anything from those. Its results therefore wait for their commit, unless a second run
 * on committed data gives the same ones.
 */

import type { ConnectionWork, Unfinished } from '../../sqlite/execute/work.ts';
import { encodeWork } from '../../sqlite/request/encode.ts';
import type { LocalSqlite } from './local-sqlite.ts';
import type { EarlierRequest, Written } from './long-work.ts';
import { packSettings } from './settings.ts';

/**
 * A transaction moves after this many requests, or this long in SQLite. That limits the work that
 * is repeated, and how long a caller in this process can keep the event loop from turning.
 */
const REQUESTS_MAX = 100;
const EXECUTION_MS_MAX = 20;

/** Options of `ShortTransaction`. */
export interface ShortTransactionOptions {
  readonly sqlite: LocalSqlite;
  /** Returns the time of a monotonic clock, in milliseconds. */
  readonly now: () => number;
  /** Returns the committed PRAGMA values while some entry is uncommitted, and otherwise null. */
  readonly behind: () => number | null;
}

/** The transaction that is open on the main thread, if any. */
export class ShortTransaction {
  readonly #options: ShortTransactionOptions;
  #earlier: EarlierRequest[] = [];
  #spentMs = 0;

  constructor(options: ShortTransactionOptions) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#earlier.length > 0;
  }

  /**
   * Begins or continues the transaction. All earlier writes must be in the log. Returns null if a
   * worker must run the request; call `giveUp` then.
   */
  run(work: ConnectionWork, from: Unfinished | null, settings: number): Written | null {
    const { sqlite, now, behind } = this.#options;
    if (!this.isOpen) this.#spentMs = 0;
    const mayStayOpen = this.#earlier.length < REQUESTS_MAX && this.#spentMs < EXECUTION_MS_MAX;
    const [beganAt, continues] = [now(), this.isOpen];
    const step = sqlite.transact(work, { from, settings, continues, mayStayOpen });
    if (step === null) return null;
    const { outcome, clockMs } = step;
    const { results } = outcome;
    if (outcome.kind === 'unfinished' && !outcome.isAtBegin) return null;
    const isOpen = outcome.kind === 'done' && outcome.isOpen;
    // The results of a resumed request include those of statements that have committed.
    const committed = isOpen && from === null ? behind() : null;
    const same =
      committed === null ? null : sqlite.tryOut(work, { settings: committed, continues, clockMs });
    const isSettled = same !== null && Buffer.compare(same, results) === 0;
    if (!isSettled) sqlite.endTrial();
    this.#spentMs += now() - beganAt;
    if (!isOpen) this.#earlier = [];
    // The encoded request is a copy, which stays right if the caller changes a blob afterwards.
    else this.#earlier.push({ work: encodeWork(work), from, clockMs, results });
    return {
      results,
      settings: outcome.settings === null ? null : packSettings(outcome.settings),
      bodies: null,
      rows: null,
      rest: outcome.kind === 'done' ? null : outcome,
      transaction: isOpen ? 'open' : 'none',
      isSettled,
    };
  }

  /** Undoes the transaction, and returns the requests that it has answered. */
  giveUp(): readonly EarlierRequest[] {
    const earlier = this.#earlier;
    this.#earlier = [];
    this.#options.sqlite.endTrial();
    this.#options.sqlite.discard();
    return earlier;
  }
}
