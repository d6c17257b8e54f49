import { QuorliteError } from '../../base/pure/errors.ts';
import type { OpenTransaction } from '../api/open-transaction.ts';
import { doneOf } from '../api/result.ts';
import { StatementError } from '../api/statement-error.ts';
import { transactionClosed, withLibsqlErrors } from './error.ts';
import { LibsqlQueries } from './queries.ts';
import type { IntMode } from './types.ts';

/** A transaction with libSQL's interface. It begins with its first statement. */
export class LibsqlTransaction extends LibsqlQueries {
  readonly #open: OpenTransaction;
  #isClosed = false;

  constructor(open: OpenTransaction, intMode: IntMode) {
    super(async (statements) => {
      this.#check();
      try {
        return doneOf((await open.ask(statements, {})).outcomes);
      } catch (cause) {
        // A statement has ended the transaction, or its error has rolled it back.
        const isEnded = cause instanceof QuorliteError && cause.code === 'transaction-ended';
        const isAborted = cause instanceof StatementError && cause.sqliteCode === 'SQLITE_ABORT';
        throw (isEnded && open.lost === null) || isAborted ? transactionClosed() : cause;
      }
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
    await this.#open.idle();
    const { hasEnded } = this.#open;
    await withLibsqlErrors(() => this.#open.commit());
    if (hasEnded) throw transactionClosed();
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
    if (this.#isClosed) throw transactionClosed();
  }
}
