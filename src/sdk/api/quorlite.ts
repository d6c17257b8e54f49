import { setMaxListeners } from 'node:events';
import { existsSync } from 'node:fs';

import { QuorliteError } from '../../base/pure/errors.ts';
import { abortable } from '../../base/system/abortable.ts';
import { type LiveChange, LiveQueries } from '../../database/changes/live.ts';
import { BACKUP_FILE, BACKUP_OPTIONS, type BackupOptions, backupOf } from './backup.ts';
import { withCallerStack } from './caller-stack.ts';
import {
  CHANGES_OPTIONS,
  type ChangesOptions,
  changesOf,
  follow,
  type TransactionChanges,
} from './changes.ts';
import { checkedCluster, checkedDatabases, checkedUsers } from './checked-operations.ts';
import type { Cluster } from './cluster.ts';
import type { Databases } from './databases.ts';
import { checkOptions } from './known-options.ts';
import { LIVE_OPTIONS, type LiveOptions, sourceOf } from './live.ts';
import { LOCK_OPTIONS, type LockOptions, withLock } from './lock.ts';
import { migrateAll } from './migrate-all.ts';
import { migrate, type MigrateOptions } from './migrate.ts';
import { CALL_OPTIONS, type CallOptions, type Defaults, sqlRequestOf } from './options.ts';
import type { SqlResponse, Port, SqlRequest } from './port.ts';
import { parseQueryCall, type QueryArguments, Queries } from './queries.ts';
import { type AnyRow, type Result, resultsOf, rowsOf } from './result.ts';
import { CALLBACK, checkName, refusal, typeNameOf } from './rules.ts';
import { saveBackup, type SavedBackup } from './save-backup.ts';
import { Sql } from './sql.ts';
import {
  checkBatch,
  warnOfLostState,
  warnOfScript,
  warnOfUnusedValues,
} from './statement-checks.ts';
import { StatementError } from './statement-error.ts';
import {
  runTransaction,
  type TransactionCallback,
  type TransactionOptions,
} from './transaction.ts';
import type { Users } from './users.ts';
import type { Bindings } from './value.ts';

/** A statement of a batch: SQL text, SQL text with parameters, or an `sql` tagged template. */
export type BatchStatement = string | readonly [text: string, parameters: Bindings] | Sql;

/** The default time limit for a streamed read: one hour. */
const STREAM_TIMEOUT_MS = 3_600_000;

const SCRIPT_ADVICE =
  'If one fails, the earlier ones stay committed. To run all or none, use db.batch([text])';

/** The internal components of a `Quorlite` instance. */
export interface Parts {
  readonly port: Port;
  readonly defaults: Defaults;
}

/** Returns the internals of `db`. They are used by adapters that wrap `db` in another API. */
export let partsOf: (db: Quorlite) => Parts;

/** A replicated SQLite database. */
export class Quorlite extends Queries implements AsyncDisposable {
  readonly #port: Port;
  readonly #defaults: Defaults;
  // These three are made at their first use, because a program may make a handle for each request.
  #cluster: Cluster | null = null;
  #databases: Databases | null = null;
  #users: Users | null = null;
  /** Null until the first live query starts. */
  #live: LiveQueries<Bindings> | null = null;
  readonly #closing = new AbortController();
  /** Aborted by `close`. An instance created by `db.database()` shares this signal with `db`. */
  #closed = this.#closing.signal;

  static {
    partsOf = (db) => ({ port: db.#port, defaults: db.#defaults });
  }

  /** For internal use. Applications get an instance from `open` or `connect`. */
  constructor(port: Port, defaults: Defaults) {
    super(async (method, given) => {
      const { statement, options } = parseQueryCall(method, given, CALL_OPTIONS);
      warnOfScript(method, statement.sql, SCRIPT_ADVICE);
      warnOfLostState(method, statement.sql);
      const how = method === 'execute()' ? 'execute' : 'query';
      try {
        const answer = await ask(port, how, sqlRequestOf([statement], options, defaults));
        return resultsOf(answer)[0] as Result;
      } catch (error) {
        throw withCallerStack(error, options.signal);
      }
    });
    this.#port = port;
    this.#defaults = defaults;
  }

  /** The nodes that store the database. */
  get cluster(): Cluster {
    this.#cluster ??= checkedCluster(this.#port.cluster);
    return this.#cluster;
  }

  /** Creates, renames, copies, loads and drops the databases of the cluster. */
  get databases(): Databases {
    this.#databases ??= {
      ...checkedDatabases(this.#port.databases),
      migrate: (folder, options) => migrateAll(folder, options, partsOf(this)),
    };
    return this.#databases;
  }

  /** Manages the users of the cluster and their permissions. */
  get users(): Users {
    this.#users ??= checkedUsers(this.#port.users);
    return this.#users;
  }

  /**
   * Returns a handle to another database of the cluster, with the same options. The new handle
   * works until the original handle is closed. Closing the new handle does nothing. If the database
   * does not exist, the error is reported when the handle is first used.
   *
   * @example
   * const shop = db.database('shop');
   * await shop.execute`CREATE TABLE article (name TEXT)`;
   */
  database(name: string): Quorlite {
    const port = this.#port.database(checkName(name, 'database()', 'name'));
    const handle = new Quorlite(port, this.#defaults);
    handle.#closed = this.#closed;
    return handle;
  }

  /**
   * The highest log index seen in any response. Pass it as `atLeastIndex` to read your own writes
   * on any node.
   *
   * @example
   * await db.transaction(async (tx) => tx.execute`DELETE FROM city WHERE name = 'Atlantis'`);
   * await other.query('SELECT name FROM city', [], { level: 'none', atLeastIndex: db.index });
   */
  get index(): number {
    return this.#port.index;
  }

  /**
   * Runs several statements atomically. They are sent and replicated together as one write.
   *
   * @throws {StatementError} for the first statement that failed
   *
   * @example
   * await db.batch([
   *   'CREATE TABLE IF NOT EXISTS visit (city INTEGER, day TEXT)',
   *   ['INSERT INTO visit VALUES (?, ?)', [1, '2026-12-17']],
   *   sql`DELETE FROM visit WHERE day < ${'2020-01-01'}`,
   * ]);
   */
  async batch(
    statements: readonly BatchStatement[],
    options: CallOptions = {},
  ): Promise<readonly Result[]> {
    const checked = checkOptions('batch()', options, CALL_OPTIONS);
    const steps = checkBatch('batch()', statements, toSql);
    for (const step of steps) warnOfUnusedValues(step);
    const question = sqlRequestOf(steps, checked, this.#defaults);
    try {
      return resultsOf(await ask(this.#port, 'execute', { ...question, isAtomic: true }));
    } catch (error) {
      throw withCallerStack(error, checked.signal);
    }
  }

  /**
   * Yields the rows of a query, keeping only a few in memory however large the result is. All rows
   * come from one snapshot of the database. The read levels `weak` and `strong` would require the
   * leader to run the query, so they are replaced by `linearizable`, which any node can serve.
   *
   * @throws {StatementError} if the statement fails, before or after the first row
   *
   * @example
   * let largest = 0;
   * for await (const city of db.stream<{ population: number }>`SELECT population FROM city`) {
   *   largest = Math.max(largest, city.population);
   * }
   */
  async *stream<Row = AnyRow>(...given: QueryArguments): AsyncGenerator<Row, void, undefined> {
    const { statement, options } = parseQueryCall('stream()', given, CALL_OPTIONS);
    const usual = sqlRequestOf([statement], options, this.#defaults);
    const timeoutMs = options.timeoutMs ?? STREAM_TIMEOUT_MS;
    const question = { ...usual, timeoutMs, confirmMs: Math.min(usual.timeoutMs, timeoutMs) };
    try {
      for await (const outcome of this.#port.stream(question)) {
        if (outcome.kind === 'error')
          throw new StatementError(outcome.message, outcome.code, 0, outcome.place);
        for (const row of rowsOf(outcome)) yield row as Row;
      }
    } catch (error) {
      throw withCallerStack(error, options.signal);
    }
  }

  /**
   * Runs `run` in a transaction: commits when it resolves, and rolls back when it rejects. The
   * transaction blocks other writes, so avoid slow work in `run`.
   *
   * @throws whatever `run` throws, or {QuorliteError} `transaction-ended` if the transaction was
   *   aborted, or `unknown-outcome` if it is unknown whether the commit succeeded
   *
   * @example
   * await db.transaction(async (tx) => {
   *   const city = await tx.get<{ id: number }>`SELECT id FROM city WHERE name = ${'Oslo'}`;
   *   await tx.execute`UPDATE city SET population = population + 1 WHERE id = ${city?.id ?? 0}`;
   * });
   */
  transaction<T>(run: TransactionCallback<T>, options: TransactionOptions = {}): Promise<T> {
    return runTransaction(run, options, partsOf(this));
  }

  /**
   * Applies the SQL files of `folder` that the database has not seen, in the order of their names.
   * Each file is applied atomically and once, also if several processes call this at the same time.
   * Resolves with the names of those that this call applied. See docs/guide/migrations.md.
   *
   * @throws {StatementError} if a file fails; the files before it stay applied
   * @throws {QuorliteError} `invalid-request` if a file is unusable, or an applied one has changed
   *
   * @example
   * const applied = await db.migrate(folder);
   */
  async migrate(folder: string | URL, options: MigrateOptions = {}): Promise<string[]> {
    const checked = checkOptions('migrate()', options, CALL_OPTIONS);
    try {
      return await migrate(folder, checked, partsOf(this));
    } catch (error) {
      throw withCallerStack(error, checked.signal);
    }
  }

  /**
   * Runs `run` while no other caller, in any process, holds the lock `name` of this database. The
   * others wait. If the process dies, its lock expires. Calls with the same name cannot be nested.
   *
   * @throws whatever `run` throws, or {QuorliteError} `locked` if the lock expired meanwhile,
   *   or the error of the write that releases it
   *
   * @example
   * await db.withLock('seed', async () => {
   *   if (!(await db.get`SELECT 1 FROM city`)) await db.execute`INSERT INTO city DEFAULT VALUES`;
   * });
   */
  async withLock<T>(
    name: string,
    run: (lost: AbortSignal) => Promise<T>,
    options: LockOptions = {},
  ): Promise<T> {
    CALLBACK(run, 'withLock()', 'the second argument');
    const checked = checkOptions('withLock()', options, LOCK_OPTIONS);
    return await withLock(run, { ...checked, name }, { db: this, clock: this.#port.clock });
  }

  /**
   * Writes a consistent snapshot to a new SQLite file, or to a SQL dump if `options.format` is
   * `sql`. The backup does not block other requests and uses little memory at any database size.
   *
   * @throws {QuorliteError} `disk` if the file or its `-wal` or `-journal` already exists, or if it
   *   cannot be written; no partial file remains
   *
   * @example
   * const { index, bytes } = await db.backup(`${folder}/monday.db`);
   * console.log(`${bytes} bytes as of entry ${index}`);
   */
  async backup(file: string, options: BackupOptions = {}): Promise<SavedBackup> {
    BACKUP_FILE(file, 'backup()', 'file');
    const checked = checkOptions('backup()', options, BACKUP_OPTIONS);
    if (existsSync(file))
      throw new QuorliteError('disk', `Cannot write the backup: ${file} already exists`);
    return await saveBackup(this.#port, backupOf(checked, this.#defaults.timeoutMs), file);
  }

  /**
   * Yields row changes, one transaction at a time. By default, only new transactions are reported.
   * To resume after an earlier transaction, pass its `id` as `options.since`.
   *
   * Enable change capture first: `databases.configure('main', { changes: true })`. The stream
   * survives the loss of a node and delivers each change once.
   *
   * @throws {QuorliteError} `not-kept` if change capture is off or the changes have expired, and
   *   `stopping` if the database is closed
   *
   * @example
   * for await (const { id, changes } of db.changes({ tables: ['city'], signal })) {
   *   for (const change of changes) if (change.op === 'insert') console.log(change.after);
   * }
   */
  async *changes(
    options: ChangesOptions = {},
  ): AsyncGenerator<TransactionChanges, void, undefined> {
    const checked = checkOptions('changes()', options, CHANGES_OPTIONS);
    try {
      for await (const transaction of follow(this.#port, checked, this.#closed))
        yield changesOf(transaction);
    } catch (error) {
      throw withCallerStack(error, checked.signal);
    }
  }

  /**
   * Calls `onChange` with the rows of a query, and then with rows that are added, changed or
   * removed. The query runs again only when one of its tables changes. The `key` columns (default
   * `id`) identify a row. Enable change capture first:
   * `databases.configure('main', { changes: true })`.
   *
   * Resolves when `signal` is aborted or the database is closed.
   *
   * @throws {StatementError} if the first or any later run of the query fails
   *
   * @example
   * await db.live('SELECT id, name FROM city', [], ({ added }) => console.log(added), { signal });
   */
  async live(
    sql: string,
    parameters: Bindings,
    onChange: (change: LiveChange) => void,
    options: LiveOptions = {},
  ): Promise<void> {
    CALLBACK(onChange, 'live()', 'the third argument');
    warnOfUnusedValues(new Sql(sql, parameters));
    const { signal, key = [] } = checkOptions('live()', options, LIVE_OPTIONS);
    // Each live query adds a listener, so turn off Node's warning about too many listeners.
    setMaxListeners(0, this.#closed);
    this.#live ??= new LiveQueries(sourceOf(this.#port));
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const end = this.#live.add({ sql, parameters, key, onChange, onError: reject });
    const stop = (): void => {
      end();
      resolve();
    };
    const signals = signal === undefined ? [this.#closed] : [this.#closed, signal];
    if (signals.some(({ aborted }) => aborted)) stop();
    for (const each of signals) each.addEventListener('abort', stop);
    try {
      await promise;
    } catch (error) {
      throw withCallerStack(error);
    } finally {
      for (const each of signals) each.removeEventListener('abort', stop);
    }
  }

  /**
   * Ends pending requests and releases all resources. `await using` calls this automatically.
   *
   * @example
   * const db = await open({ directory: './data' });
   * await db.close();
   */
  close(): Promise<void> {
    this.#closing.abort();
    return this.#port.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function ask(port: Port, how: 'execute' | 'query', question: SqlRequest): Promise<SqlResponse> {
  const { signal } = question;
  return abortable(() => port[how](question), signal);
}

function toSql(statement: BatchStatement): Sql {
  if (statement instanceof Sql) return statement;
  if (typeof statement === 'string') return new Sql(statement);
  const isArray: boolean = Array.isArray(statement);
  if (isArray) return new Sql(...statement);
  const forms = "'SELECT 1', ['SELECT ?', [value]] or sql`SELECT ${value}`";
  throw refusal('batch()', `a statement is ${typeNameOf(statement)}. Write ${forms}`);
}
