/**
 * The node's side of a connection whose client runs SQLite itself, as the drivers for unchanged
 * applications do. The client reads the pages of a snapshot. To write, it takes the write lock,
 * and commits the pages that it has changed.
 *
 * - Pages are committed only on top of the very state from which they were made.
 * - A commit that fails has no effect, unless its error is `unknown-outcome`.
 * - A snapshot includes every commit that a client of this node has been told of.
 */

import { must } from '../../base/pure/assert.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { isOutcomeUnknown, isWorthRetry } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { retry } from '../../base/system/waiting.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { DirectAccess } from '../../sqlite/pages/direct-access.ts';
import type { ChecksumBlock, StalePages } from '../../sqlite/pages/direct-reader.ts';
import type { PinnedPages } from '../../sqlite/pages/versioned-pages.ts';
import type { PagePart } from '../../sqlite/request/page-change.ts';
import type { HeldDatabase } from '../requests/held-database.ts';
import { LOCKED } from './locked.ts';
import { type Bound, type Committed, WriteLock } from './write-lock.ts';

/** This node's copy of a database, and the epoch of its name. */
export interface Located {
  readonly held: HeldDatabase;
  readonly epoch: number;
}

/** Settings and dependencies of a `PageConnection`. */
export interface PageConnectionOptions {
  readonly clock: Clock;
  /** Returns the database that the client has opened, as it is now. */
  readonly locate: (timeoutMs: number) => Promise<Located>;
  /**
   * The term of the application's only active copy, or 0 if other copies may write. Reads are then
   * linearizable, and so need a majority.
   */
  readonly writer: number;
  /** Called once for a snapshot, when it may no longer be the newest. */
  readonly onOutdated: () => void;
}

/** A snapshot, as its client sees it. */
export interface PageView {
  /**
   * How it relates to the client's previous snapshot or commit. If `replaced`, it is of another
   * database, whose schema may differ although it has the same version.
   */
  readonly content: 'same' | 'changed' | 'replaced';
  readonly pageCount: number;
  /** For how long new reads may use it, unless `onOutdated` is called. */
  readonly reuseMs: number;
  /** Whether commits must bring their changed rows. */
  readonly recordsRows: boolean;
}

/** What follows a part: the `next`, or all parts `again`, because the leader has changed. */
export type PartOutcome =
  | { readonly kind: 'next' | 'again' }
  /** Without a `view`, the client keeps its earlier snapshot, because others have written since. */
  | { readonly kind: 'committed'; readonly view: PageView | null };

/** The time for the cluster's work if the client waits for no lock, and the least for a commit. */
const PATIENCE_MS = 5000;

/** A commit gets this much more time for each byte. */
const MS_PER_BYTE = 1 / 4000;

/**
 * The active copy asks for a snapshot this often, and so notices a dead node. With other writers, a
 * leader's snapshot is used for much less than an election takes, and a follower's only once.
 */
const REUSE_MS = { active: 1000, leader: 100, follower: 0 } as const;

const PAUSES = { pauseMs: 2, pauseMsMax: 100 };

/** How often a commit starts again after it has lost its lock. */
const REPEATS_MAX = 5;

interface Snapshot extends Bound {
  readonly held: HeldDatabase;
  readonly pages: PinnedPages;
  /** The lock under which it was taken, or null. */
  readonly lock: WriteLock | null;
  isOutdated: boolean;
  readonly release: () => void;
}

/** One connection. Its client makes one call at a time. */
export class PageConnection {
  readonly #options: PageConnectionOptions;
  #snapshot: Snapshot | null = null;
  /** The state whose pages the client may have cached. */
  #seen: { readonly held: HeldDatabase; readonly index: Index } | null = null;
  #lock: WriteLock | null = null;
  /** Null unless the client has asked for a block of the snapshot's database. */
  #direct: DirectAccess | null = null;
  #sentBytes = 0;
  #repeats = 0;

  constructor(options: PageConnectionOptions) {
    this.#options = options;
  }

  /** Whether an entry has been applied since the snapshot was taken. */
  get isOutdated(): boolean {
    return this.#open().isOutdated;
  }

  /** Whether another client of this node has the write lock. */
  get isLockedOut(): boolean {
    return this.#lock === null && this.#open().database.pages.holders > 0;
  }

  /** Takes a new snapshot in place of the previous one. */
  async begin(timeoutMs: number): Promise<PageView> {
    const { locate, writer } = this.#options;
    return await this.#persist(timeoutMs, async (leftMs) => {
      const { held, epoch } = await locate(leftMs());
      return await held.use(async (database) => {
        if (this.#lock?.bound.database !== database) this.unlock();
        if (writer === 0 && this.#lock === null) await database.caughtUp(leftMs());
        const least = Math.max(database.pages.committed, this.#lock?.index ?? 0);
        await database.pages.reach(least, leftMs());
        const { snapshot, lastWrite } = this.#pin(held, { database, epoch });
        const seen = this.#seen ?? { held, index: -1 };
        const content = lastWrite <= seen.index ? 'same' : 'changed';
        return this.#adopt(snapshot, seen.held === held ? content : 'replaced');
      });
    });
  }

  /** Returns `count` pages of the snapshot, from page `first` on. */
  read(first: number, count: number): Uint8Array {
    const { held, pages } = this.#open();
    const bytes = Buffer.allocUnsafe(count * PAGE_BYTES);
    try {
      for (let at = 0; at < count; at++) pages.read(first + at, bytes, at * PAGE_BYTES);
    } catch (error) {
      // The next view must count as changed. The client may not have got this one, which is sent
      // together with its first page.
      this.#seen = { held, index: -1 };
      throw error;
    }
    return bytes;
  }

  /** Says which pages of the snapshot the client can read from `main.db`; see `DirectReader`. */
  block(number: number): ChecksumBlock | null {
    const { database, pages } = this.#open();
    pages.check();
    this.#direct ??= database.pages.directAccess();
    return this.#direct.block(pages, number);
  }

  /** Returns what the client must forget of its blocks. Call it for each view that it gets. */
  takeStalePages(): StalePages {
    return this.#direct?.moveTo(this.#open().pages) ?? 'all';
  }

  /**
   * Takes the write lock, and returns whether the snapshot is the newest state. If it is not, the
   * client must call `unlock`, or `begin` and then `lock` again.
   */
  async lock(timeoutMs: number): Promise<boolean> {
    const { clock, writer } = this.#options;
    const snapshot = this.#open();
    if (timeoutMs === 0 && this.isLockedOut) throw new QuorliteError('timeout', LOCKED);
    this.#lock ??= await this.#persist(timeoutMs, async (leftMs) => {
      try {
        return await WriteLock.take(snapshot, { writer, clock, timeoutMs: leftMs() });
      } catch (error) {
        const { code } = QuorliteError.from(error, 'disk');
        if (code === 'moved' || snapshot.held.isRemoved) return null;
        if (code === 'timeout') throw new QuorliteError('timeout', LOCKED);
        // The lock alone changes nothing, whatever has become of the request.
        throw isOutcomeUnknown(error) ? noMajority() : error;
      }
    });
    if (this.#lock === null) return false;
    return snapshot.lock === this.#lock || this.#lock.lastWrite <= snapshot.pages.version;
  }

  /** Sends a part of the commit. The last part releases the lock, and so does an error. */
  async write(part: PagePart, timeoutMs: number): Promise<PartOutcome> {
    const lock = must(this.#lock, () => 'Pages were written without the lock');
    this.#sentBytes += part.pages.length;
    const patienceMs = Math.max(timeoutMs, PATIENCE_MS) + Math.ceil(this.#sentBytes * MS_PER_BYTE);
    let committed: Committed;
    try {
      if (!part.isLast) return await lock.add(part, patienceMs).then(() => ({ kind: 'next' }));
      committed = await lock.commit(part, patienceMs);
    } catch (error) {
      const repeats = this.#repeats;
      this.unlock();
      if (!isLockLost(error, part)) throw error;
      await this.#lockAgain(repeats, timeoutMs);
      return { kind: 'again' };
    }
    this.unlock();
    return { kind: 'committed', view: await this.#follow(committed, patienceMs) };
  }

  /** Releases the write lock, if the client has it. */
  unlock(): void {
    this.#lock?.release();
    this.#lock = null;
    this.#sentBytes = 0;
    this.#repeats = 0;
  }

  /** Releases the snapshot and the lock. `begin` may follow. */
  release(): void {
    this.unlock();
    this.#snapshot?.release();
    this.#snapshot = null;
    this.#direct = null;
  }

  /** Takes the lock that a commit has lost. Throws unless the commit can start again. */
  async #lockAgain(repeats: number, timeoutMs: number): Promise<void> {
    if (repeats < REPEATS_MAX && (await this.lock(timeoutMs))) {
      this.#repeats = repeats + 1;
      return;
    }
    this.unlock();
    const text = 'the transaction has lost its lock to another writer, and was not committed';
    throw new QuorliteError('transaction-ended', text);
  }

  /** Moves the snapshot to the state after the client's commit, unless that is gone already. */
  async #follow({ index, own }: Committed, timeoutMs: number): Promise<PageView | null> {
    const bound = this.#open();
    const { held } = bound;
    this.#seen = { held, index: -1 };
    try {
      await bound.database.pages.reach(index, timeoutMs);
      const { snapshot, lastWrite } = this.#pin(held, bound);
      if (lastWrite <= own) return this.#adopt(snapshot, 'same');
      snapshot.release();
    } catch (error) {
      // The commit has succeeded. The next `begin` reports what is wrong with this node.
      if (!(error instanceof QuorliteError)) throw error;
    }
    return null;
  }

  #pin(
    held: HeldDatabase,
    { database, epoch }: Bound,
  ): { readonly snapshot: Snapshot; readonly lastWrite: Index } {
    const { pages, lastWrite } = database.pages.pin(epoch);
    const { usage } = held;
    const stopWatching = database.pages.whenNewer(() => {
      snapshot.isOutdated = true;
      this.#options.onOutdated();
    });
    usage?.begin();
    const release = (): void => {
      stopWatching();
      pages.release();
      usage?.end();
    };
    const lock = this.#lock;
    const snapshot = { held, database, epoch, pages, lock, isOutdated: false, release };
    return { snapshot, lastWrite };
  }

  #adopt(snapshot: Snapshot, content: PageView['content']): PageView {
    const { held, database, pages } = snapshot;
    if (this.#snapshot?.database !== database) this.#direct = null;
    this.#snapshot?.release();
    this.#snapshot = snapshot;
    this.#seen = { held, index: pages.version };
    const { isLeader, recordsRows } = database.pages;
    const role = isLeader ? 'leader' : 'follower';
    const reuseMs = REUSE_MS[this.#options.writer === 0 ? role : 'active'];
    return { content, pageCount: pages.pageCount, reuseMs, recordsRows };
  }

  /** Repeats `attempt` while the cluster has no leader, or the database is being replaced. */
  #persist<T>(timeoutMs: number, attempt: (leftMs: () => number) => Promise<T>): Promise<T> {
    const { clock } = this.#options;
    const deadline = clock.now() + (timeoutMs === 0 ? PATIENCE_MS : timeoutMs);
    const leftMs = (): number => Math.max(1, Math.ceil(deadline - clock.now()));
    const when = (error: unknown): boolean => isWorthRetry(error, 'soon');
    return retry({ ...PAUSES, clock, deadline, when }, () => attempt(leftMs));
  }

  #open(): Snapshot {
    return must(this.#snapshot, () => 'The connection has no snapshot');
  }
}

/** Whether `error` has ended a transaction without an effect, for a reason that passes. */
function isLockLost(error: unknown, { isLast }: PagePart): boolean {
  if (isOutcomeUnknown(error)) return !isLast;
  const hasEnded = error instanceof QuorliteError && error.code === 'transaction-ended';
  return hasEnded || isWorthRetry(error, 'soon');
}

function noMajority(): QuorliteError {
  return new QuorliteError('no-leader', 'the leader does not answer');
}
