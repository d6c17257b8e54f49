import { serialize } from '../../sqlite/wasm/backup.ts';
import { keepDuring, releaseWith } from '../driver/abandoned.ts';
import type { Progress } from '../driver/backup.ts';
import type { Callable } from '../driver/functions.ts';
import { NO_EXTENSIONS } from '../driver/link.ts';
import { originalFor } from '../driver/store/original.ts';
import { showMethods } from '../driver/values.ts';
import { firstString, flagOf, optionsAt, schemaOf, switchOf } from './arguments.ts';
import { backUpTo } from './backup.ts';
import { SqliteError, wrongArgument } from './errors.ts';
import { addAggregate, addFunction } from './functions.ts';
import { open } from './open.ts';
import type { State } from './state.ts';
import { Statement } from './statement.ts';
import { addTable } from './tables.ts';
import { Transactions } from './transaction.ts';
import type { DatabaseConstructor } from './types.ts';
import { bufferOf } from './values.ts';

/** These are no private fields, because applications wrap a connection in a Proxy. */
const STATE = Symbol('state');
const TRANSACTIONS = Symbol('transactions');

/** See `Database` in types.ts. */
class Connection {
  declare readonly [STATE]: State;
  declare readonly [TRANSACTIONS]: Transactions;

  constructor(path: unknown, options: unknown) {
    const { state, name, readonly, memory } = open(path, options);
    const { link } = state;
    releaseWith(this, link);
    Object.defineProperties(this, {
      [STATE]: { value: state },
      [TRANSACTIONS]: { value: new Transactions(state, this) },
      name: { get: () => name, enumerable: true },
      open: { get: () => link.isOpen, enumerable: true },
      inTransaction: { get: () => link.inTransaction, enumerable: true },
      readonly: { get: () => readonly, enumerable: true },
      memory: { get: () => memory, enumerable: true },
    });
  }

  prepare(sql: unknown): Statement {
    return new Statement(this[STATE], { database: this, sql: firstString(sql), use: 'any' });
  }

  transaction(body: unknown): Callable {
    if (typeof body !== 'function') throw wrongArgument('first', 'a function');
    return this[TRANSACTIONS].wrap(body as Callable, this);
  }

  pragma(source: unknown, options: unknown): unknown {
    const sql = `PRAGMA ${firstString(source)}`;
    const isSimple = flagOf(optionsAt('second', options), 'simple');
    const statement = new Statement(this[STATE], { database: this, sql, use: 'pragma' });
    return isSimple ? statement.pluck().get() : statement.all();
  }

  explain(source: unknown): unknown[] {
    const sql = `EXPLAIN ${firstString(source)}`;
    return new Statement(this[STATE], { database: this, sql, use: 'explain' }).all();
  }

  backup(path: unknown, options: unknown): Promise<Progress> {
    return keepDuring(this, backUpTo(this[STATE], path, options));
  }

  serialize(options: unknown): Buffer {
    const schema = schemaOf(optionsAt('first', options));
    const { link } = this[STATE];
    this[STATE].requireIdle();
    return bufferOf(link.run(() => serialize({ ...link.connection.handle, schema })));
  }

  function(...given: unknown[]): this {
    addFunction(this[STATE], given);
    return this;
  }

  aggregate(...given: unknown[]): this {
    addAggregate(this[STATE], given);
    return this;
  }

  table(...given: unknown[]): this {
    addTable(this[STATE], given);
    return this;
  }

  loadExtension(...given: unknown[]): never {
    const path = firstString(given[0]);
    if (given.length > 1 && typeof given[1] !== 'string') throw wrongArgument('second', 'a string');
    this[STATE].requireIdle();
    throw new SqliteError(`Cannot load ${path}: ${NO_EXTENSIONS}`, 'SQLITE_ERROR');
  }

  exec(sql: unknown): this {
    const state = this[STATE];
    const script = firstString(sql);
    state.requireWritable();
    if (state.logger === null) state.link.exec(script, null);
    else
      state.link.exec(script, (statement, run) => {
        state.log((statement.expandedSql ?? statement.sql).replace(/^[\t-\r ;]+/, ''));
        run();
      });
    return this;
  }

  close(): this {
    const state = this[STATE];
    if (state.link.isOpen) state.requireIdle();
    state.link.release();
    return this;
  }

  defaultSafeIntegers(...given: unknown[]): this {
    this[STATE].hasBigints = switchOf(given);
    return this;
  }

  unsafeMode(...given: unknown[]): this {
    const state = this[STATE];
    const { link } = state;
    state.isUnsafe = switchOf(given);
    if (link.isOpen) link.call(() => link.connection.configure('defensive', !state.isUnsafe));
    return this;
  }
}

/** Unlike a class, it can be called without `new`. */
function Database(path: unknown, options: unknown): Connection {
  const Original = originalFor('better-sqlite3', path) as typeof Connection | null;
  if (Original !== null) return new Original(path, options);
  const target = (new.target as typeof Database | undefined) ?? Database;
  return Reflect.construct(Connection, [path, options], target) as Connection;
}

/** Makes `console.log` show the values of the getters. */
function inspect(this: Connection): object {
  // oxlint-disable-next-line typescript/no-extraneous-class -- only its name is shown
  return Object.assign(new (class Database {})(), this);
}

showMethods(Connection.prototype);
Object.defineProperties(Connection.prototype, {
  constructor: { value: Database },
  [Symbol.for('nodejs.util.inspect.custom')]: { value: inspect, writable: true },
});
Object.defineProperties(Database, {
  name: { value: 'Database' },
  prototype: { value: Connection.prototype },
  SqliteError: { value: SqliteError, enumerable: true, writable: true, configurable: true },
  // For TypeScript without `esModuleInterop`, which compiles a default import to this property.
  default: { value: Database, writable: true, configurable: true },
});

/** The constructor of `better-sqlite3`. */
export const Constructor = Database as unknown as DatabaseConstructor;
