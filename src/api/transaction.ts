import { QuorliteError } from '../base/errors.ts';
import { abortable } from './abortable.ts';
import { OpenTransaction } from './open-transaction.ts';
import type { Defaults } from './options.ts';
import type { Port } from './port.ts';
import { type Asked, askedOf, type Given, Queries } from './queries.ts';
import { type Result, resultsOf } from './result.ts';
import { Sql } from './sql.ts';

/** How a transaction is run. */
export interface TransactionOptions {
  /** A read-only transaction sees one snapshot and does not block writers. Default false. */
  readonly readOnly?: boolean;
  /**
   * How many times to run the callback again if the transaction is aborted, for example by a leader
   * change. An aborted attempt changes nothing. Default 0.
   */
  readonly retries?: number;
  /** Aborting rolls the transaction back, unless the commit has already started. */
  readonly signal?: AbortSignal;
}

/** The function to run in a transaction. */
export type TransactionCallback<T> = (tx: Transaction) => Promise<T>;

/**
 * A transaction, valid only inside its callback. Statements run in order, even if the caller does
 * not await them, and each sees the effects of the earlier ones.
 */
export class Transaction extends Queries {
  readonly #scope: Scope;

  constructor(scope: Scope) {
    super((how, given) => scope.ask(how, given));
    this.#scope = scope;
  }

  /**
   * Runs `run` in a nested transaction (a savepoint). If `run` rejects, its changes are rolled back
   * and the outer transaction continues. The outer one cannot be used until `run` settles.
   *
   * @example
   * await db.transaction(async (tx) => {
   *   await tx.execute`INSERT INTO city (name) VALUES ('Oslo')`;
   *   const part = tx.transaction(async (inner) => {
   *     await inner.execute`INSERT INTO city (name) VALUES ('Bergen')`;
   *     throw new Error('not Bergen');
   *   });
   *   await part.catch(() => {});
   * });
   */
  transaction<T>(run: TransactionCallback<T>): Promise<T> {
    return this.#scope.inner(run);
  }
}

/**
 * Runs `run` in a transaction: commits when it resolves, rolls back when it rejects.
 *
 * @throws any error of `run`, or {QuorliteError} `transaction-ended` if the transaction was aborted
 */
export async function runTransaction<T>(
  run: TransactionCallback<T>,
  options: TransactionOptions,
  { port, defaults }: { readonly port: Port; readonly defaults: Defaults },
): Promise<T> {
  const { readOnly = false, retries = 0, signal = null } = options;
  for (let left = retries; ; left--) {
    signal?.throwIfAborted();
    const open = new OpenTransaction(port, defaults, readOnly);
    const scope = new Scope(open, 0, signal);
    try {
      const value = await scope.run(run);
      signal?.throwIfAborted();
      await open.commit();
      return value;
    } catch (error) {
      open.abandon();
      if (open.lost === null) throw error;
      if (left <= 0) throw open.lost;
    }
  }
}

/** A transaction, or a savepoint in it, for as long as its callback runs. */
class Scope {
  readonly #open: OpenTransaction;
  readonly #depth: number;
  readonly #signal: AbortSignal | null;
  #isOver = false;
  /** Resolves when the running nested transaction ends. Never rejects. */
  #part: Promise<unknown> | null = null;
  /** The error of a statement that the callback did not await. */
  #failure: Error | null = null;

  constructor(open: OpenTransaction, depth: number, signal: AbortSignal | null) {
    this.#open = open;
    this.#depth = depth;
    this.#signal = signal;
  }

  async ask(how: Asked['how'], given: Given): Promise<Result> {
    const asked = askedOf(how, given);
    this.#check();
    const answer = await abortable(() => {
      const asking = this.#open.ask([asked.statement], asked.options);
      asking.catch((error: unknown) => {
        if (this.#isOver) this.#failure ??= error as Error;
      });
      return asking;
    }, asked.options.signal ?? this.#signal);
    return resultsOf(answer)[0] as Result;
  }

  /** Calls `run` with the transaction, then waits for all pending statements. */
  async run<T>(run: TransactionCallback<T>): Promise<T> {
    let value: T;
    try {
      value = await run(new Transaction(this));
    } finally {
      this.#isOver = true;
      await this.#part;
      await this.#open.idle();
    }
    if (this.#failure !== null) throw this.#failure;
    return value;
  }

  async inner<T>(run: TransactionCallback<T>): Promise<T> {
    this.#check();
    const result = this.#savepoint(run);
    this.#part = result.catch((error: unknown) => {
      if (this.#isOver) this.#failure ??= error as Error;
    });
    try {
      return await result;
    } finally {
      this.#part = null;
    }
  }

  async #savepoint<T>(run: TransactionCallback<T>): Promise<T> {
    const depth = this.#depth + 1;
    await this.#control(`SAVEPOINT part_${depth}`);
    try {
      const value = await new Scope(this.#open, depth, this.#signal).run(run);
      await this.#control(`RELEASE part_${depth}`);
      return value;
    } catch (error) {
      // Ignore errors: if SQLite rolled back the whole transaction, the savepoint is gone.
      await this.#control(`ROLLBACK TO part_${depth}`)
        .then(() => this.#control(`RELEASE part_${depth}`))
        .catch(() => {});
      throw error;
    }
  }

  async #control(text: string): Promise<void> {
    // A read-only transaction has nothing to roll back, so it needs no savepoints.
    if (this.#open.isReadOnly) return;
    await this.#open.ask([new Sql(text)], {});
  }

  #check(): void {
    if (this.#isOver) {
      const text = 'Cannot use a transaction after its callback has ended: await every statement';
      throw new QuorliteError('invalid-request', text);
    }
    if (this.#part !== null) {
      const text = 'Cannot use a transaction while a nested transaction is open: await that first';
      throw new QuorliteError('invalid-request', text);
    }
  }
}
