import type { OpenTransaction } from '../api/open-transaction.ts';
import { doneOf } from '../api/result.ts';
import { LibsqlError, withLibsqlErrors } from './error.ts';
import { LibsqlQueries } from './queries.ts';
import type { IntMode } from './types.ts';

/** A transaction with libSQL's interface. It begins with its first statement. */
export class LibsqlTransaction extends LibsqlQueries {
  readonly #open: OpenTransaction;
  #isClosed = false;

  constructor(open: OpenTransaction, intMode: IntMode) {
    super(async (statements) => {
      this.#check();
      return doneOf((await open.ask(statements, {})).outcomes);
    }, intMode);
    this.#open = open;
  }

  /** Whether the transaction has ended and accepts no more statements. */
  get closed(): boolean {
    return this.#isClosed || this.#open.hasEnded;
  }

  /**
   * Commits the transaction.
   *
   * @throws {LibsqlError} on failure. With code `UNKNOWN_OUTCOME`, the commit may have succeeded.
   */
  async commit(): Promise<void> {
    this.#check();
    this.#isClosed = true;
    await withLibsqlErrors(() => this.#open.commit());
  }

  /** Rolls back uncommitted changes. */
  async rollback(): Promise<void> {
    this.#isClosed = true;
    await this.#open.idle();
    this.#open.abandon();
  }

  /** Starts a rollback without waiting for it. */
  close(): void {
    if (!this.#isClosed) void this.rollback();
  }

  #check(): void {
    if (this.#isClosed) throw new LibsqlError('The transaction is closed', 'TRANSACTION_CLOSED');
  }
}
