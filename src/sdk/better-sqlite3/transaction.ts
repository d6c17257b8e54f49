import type { Callable } from '../driver/functions.ts';
import { notOpen } from './errors.ts';
import { allowsPromises } from './installed-version.ts';
import type { State } from './state.ts';
import { Statement } from './statement.ts';

/** The logger sees this name, so it is that of the original. */
const SAVEPOINT = '`\t_bs3.\t`';

const BEGINNINGS = {
  default: 'BEGIN',
  deferred: 'BEGIN DEFERRED',
  immediate: 'BEGIN IMMEDIATE',
  exclusive: 'BEGIN EXCLUSIVE',
} as const;

/** Makes the transaction functions of one connection. */
export class Transactions {
  readonly #state: State;
  readonly #database: object;
  readonly #statements = new Map<string, Statement>();

  constructor(state: State, database: object) {
    this.#state = state;
    this.#database = database;
  }

  /** See `Transaction` in types.ts. `database` becomes a property of each variant. */
  wrap(body: Callable, database: object): Callable {
    if (!this.#state.link.isOpen) throw notOpen();
    const variants = Object.entries(BEGINNINGS).map(([name, begin]) => {
      const call = (self: unknown, values: unknown[]): unknown =>
        this.#transact(begin, () => Reflect.apply(body, self, values));
      const value = function sqliteTransaction(this: unknown, ...values: unknown[]): unknown {
        return call(this, values);
      };
      return [name, { value }] as const;
    });
    const properties = Object.fromEntries(variants) as Record<
      keyof typeof BEGINNINGS,
      { value: Callable }
    >;
    for (const [, { value }] of variants) {
      Object.defineProperties(value, properties);
      Object.defineProperty(value, 'database', { value: database, enumerable: true });
    }
    return properties.default.value;
  }

  #transact(begin: string, body: () => unknown): unknown {
    const { link } = this.#state;
    const isNested = link.inTransaction;
    this.#run(isNested ? `SAVEPOINT ${SAVEPOINT}` : begin);
    try {
      const result = body();
      const { then } = (result ?? {}) as { readonly then?: unknown };
      if (typeof then === 'function' && !allowsPromises())
        throw new TypeError('Transaction function cannot return a promise');
      this.#run(isNested ? `RELEASE ${SAVEPOINT}` : 'COMMIT');
      return result;
    } catch (error) {
      // Some errors have ended the whole transaction.
      if (!link.inTransaction) throw error;
      this.#run(isNested ? `ROLLBACK TO ${SAVEPOINT}` : 'ROLLBACK');
      if (isNested) this.#run(`RELEASE ${SAVEPOINT}`);
      throw error;
    }
  }

  #run(sql: string): void {
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      statement = new Statement(this.#state, { database: this.#database, sql, use: 'any' });
      this.#statements.set(sql, statement);
    }
    statement.run();
  }
}
