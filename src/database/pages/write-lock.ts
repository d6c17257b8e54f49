import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock, Timer } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { Serial } from '../../base/system/serial.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { decodePageOutcome, type PagePart, workOfPages } from '../../sqlite/request/page-change.ts';
import type { ReplicatedDatabase } from '../requests/replicated-database.ts';
import type { Reply, WriteRequest } from '../requests/request.ts';

/** A database in memory, and the epoch of the name under which a client knows it. */
export interface Bound {
  readonly database: ReplicatedDatabase;
  readonly epoch: number;
}

/** A commit, as the leader has answered it. */
export interface Committed {
  /** An applied log index that includes the commit. */
  readonly index: Index;
  /** No entry up to this index follows the commit. */
  readonly own: Index;
}

const NOTHING: PagePart = { pages: NO_BYTES, rows: NO_BYTES, isLast: false };

/**
 * A transaction on the leader that holds the write lock for a client of this node. It stays open
 * for as long as the client wants, unless the leader changes.
 */
export class WriteLock {
  readonly bound: Bound;
  /** No later entry has changed a page. */
  readonly lastWrite: Index;
  /** A node that has applied this log index has the newest state. */
  readonly index: Index;
  readonly #clock: Clock;
  /** Null once the transaction has ended. */
  #token: string | null;
  #timer: Timer;
  readonly #requests = new Serial();
  #isReleased = false;

  /** Waits for the lock. @throws {QuorliteError} `forbidden` if `writer` has been deposed */
  static async take(
    bound: Bound,
    options: {
      readonly writer: number;
      readonly timeoutMs: number;
      readonly clock: Clock;
      readonly isVolume?: true;
    },
  ): Promise<WriteLock> {
    const { writer, timeoutMs, clock } = options;
    const work = { ...workOfPages({ kind: 'lock', writer }), ...(options.isVolume && { writer }) };
    const request = { work, timeoutMs, forward: true, mayStayOpen: true };
    return new WriteLock(bound, await bound.database.execute(request, bound.epoch), clock);
  }

  constructor(bound: Bound, { body, index, transaction }: Reply, clock: Clock) {
    this.lastWrite = decodePageOutcome(body);
    this.index = index;
    this.bound = bound;
    this.#clock = clock;
    this.#token = transaction;
    this.#timer = this.#renewLater();
    bound.database.pages.holders++;
  }

  /**
   * Sends a part that is not the last, and returns an index that the leader has applied. A failure
   * ends the transaction without an effect.
   */
  async add(part: PagePart, timeoutMs: number): Promise<Index> {
    return (await this.#send(part, { timeoutMs })).index;
  }

  /** Sends the last part. @throws {QuorliteError} only `unknown-outcome` may have had an effect */
  async commit(part: PagePart, timeoutMs: number): Promise<Committed> {
    const { pages } = this.bound.database;
    const committed = await pages.withKey((key) => this.#send(part, { timeoutMs, key }));
    pages.committed = Math.max(pages.committed, committed.index);
    return committed;
  }

  /** Rolls back the transaction if it is open. Call it once. */
  release(): void {
    this.#isReleased = true;
    this.#timer.cancel();
    this.bound.database.pages.holders--;
    void this.#requests.idle.then(
      () => this.#token !== null && this.bound.database.abandon(this.#token),
    );
  }

  #renewLater(): Timer {
    const { idleMs } = this.bound.database.pages;
    return this.#clock.after(idleMs / 4, () => {
      const again = (): void => {
        if (!this.#isReleased) this.#timer = this.#renewLater();
      };
      // After a failure, the client's next request finds that the transaction has ended.
      this.#send(NOTHING, { timeoutMs: idleMs }).then(again, () => {});
    });
  }

  #send(part: PagePart, terms: Pick<WriteRequest, 'timeoutMs' | 'key'>): Promise<Committed> {
    const { database, epoch } = this.bound;
    return this.#requests.run(async () => {
      const transaction = this.#token;
      if (transaction === null) throw new QuorliteError('transaction-ended', 'the lock was lost');
      this.#token = null;
      const work = workOfPages({ kind: 'part', ...part });
      const request = { ...terms, work, transaction, forward: true, mayStayOpen: true };
      const reply = await database.execute(request, epoch).catch((error: unknown) => {
        database.abandon(transaction);
        throw error;
      });
      this.#token = reply.transaction;
      return { index: reply.index, own: decodePageOutcome(reply.body) };
    });
  }
}
