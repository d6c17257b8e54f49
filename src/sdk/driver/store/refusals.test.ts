// Tier: long

/**
 * Both drivers run random transactions over two databases, while their node refuses calls. Real
 * SQLite runs the same statements, and keeps those that must have been committed:
 *
 * - A transaction that succeeds is committed, and one that gets SQLITE_BUSY has written nothing.
 * - One that may have written something gets SQLITE_IOERR_FSYNC, and is atomic in each database.
 * - Afterwards, each connection and the node's files have the rows of real SQLite, and are sound.
 *
 * `PROPERTY_SEED` selects other histories, and `HISTORIES` sets their number.
 */

import assert from 'node:assert/strict';
import { DatabaseSync as RealDatabase } from 'node:sqlite';
import { test } from 'node:test';

import { below, type Random, Sfc32 } from '../../../base/pure/prng.ts';
import { CALL } from '../../../server/driver/protocol.ts';
import Database from '../../better-sqlite3/index.ts';
import { DatabaseSync } from '../../node-sqlite/index.ts';
import { type Fault, ModelNode } from './model-node.suite.ts';

const TRANSACTIONS = 30;
const NAMES = ['a', 'b'];
const FAULTS: Fault[] = ['refused', 'refused', 'lost', 'kept', 'again', 'behind'];
const CODES = { 5: 'SQLITE_BUSY', 517: 'SQLITE_BUSY_SNAPSHOT', 1034: 'SQLITE_IOERR_FSYNC' };

const PRAGMAS = [
  'locking_mode = EXCLUSIVE',
  'b.locking_mode = EXCLUSIVE',
  'journal_mode = OFF',
  'journal_mode = WAL',
  'journal_mode = PERSIST',
  'synchronous = OFF',
  'b.synchronous = EXTRA',
  'secure_delete = ON',
  'busy_timeout = 1',
  'temp.busy_timeout = 1',
  'shrink_memory',
];

/** A statement, and the database that it writes. `@` stands for the schema of that database. */
interface Step {
  readonly sql: string;
  readonly name: string | null;
}

test('the drivers agree with SQLite, whichever calls their node refuses', (t) => {
  const outcomes = { committed: 0, refused: 0, unknown: 0, partial: 0 };
  const seed = Number(process.env['PROPERTY_SEED'] ?? 1);
  for (let number = 0; number < Number(process.env['HISTORIES'] ?? 20); number++) {
    using history = new History(new Sfc32(seed, number));
    try {
      for (let count = 0; count < TRANSACTIONS; count++) outcomes[history.transact()]++;
    } catch (cause) {
      const trace = history.trace.slice(-25).join('\n');
      throw new Error(`History ${number} of seed ${seed} has failed after:\n${trace}`, { cause });
    }
  }
  t.diagnostic(JSON.stringify(outcomes));
  assert.ok(Object.values(outcomes).every((count) => count > 0));
});

test('a connection reads a new database that has kept its part of a failed commit', () => {
  using node = new ModelNode();
  const { db } = new Client(Database, 'a', (name) => node.pathOf(name));
  node.faultOf = (kind) => (kind === CALL.write && node.commits.length === 1 ? 'refused' : null);
  db.exec('BEGIN; CREATE TABLE t AS SELECT 1 AS n; CREATE TABLE b.u (n)');
  assert.throws(() => db.exec('COMMIT'), {
    code: 'SQLITE_IOERR_FSYNC',
    message: /committed in a,/,
  });
  db.exec('ROLLBACK');
  assert.deepEqual(db.prepare('SELECT n FROM t').all(), [{ n: 1 }]);
  assert.throws(() => db.exec('SELECT * FROM u'), /no such table/);
  db.close();
});

/** A connection that has both databases. */
class Client {
  readonly db: RealDatabase;
  readonly #main: string | null;

  constructor(Driver, main: string | null, pathOf: (name: string) => string) {
    this.db = new Driver(main === null ? ':memory:' : pathOf(main));
    this.#main = main;
    for (const name of NAMES)
      if (name !== main) this.db.exec(`ATTACH '${pathOf(name)}' AS ${name}`);
  }

  get isOpen(): boolean {
    return this.db.inTransaction ?? this.db.isTransaction;
  }

  run({ sql, name }: Step): void {
    this.db.exec(sql.replaceAll('@', name === this.#main ? 'main.' : `${name}.`));
  }

  contentOf(name: string): string {
    return contentOf(this.db, name === this.#main ? 'main' : name);
  }
}

class History implements Disposable {
  readonly trace: string[] = [];
  readonly #random: Random;
  readonly #node = new ModelNode();
  readonly #real = new Client(RealDatabase, null, () => ':memory:');
  readonly #clients: Client[];
  #faults: Fault[] = [];
  #count = 0;

  constructor(random: Random) {
    this.#random = random;
    this.#node.recordsRows = this.#oneIn(3);
    const pathOf = (name: string): string => this.#node.pathOf(name);
    const connect = (Driver): Client => new Client(Driver, this.#pick(['a', 'a', null]), pathOf);
    this.#clients = [Database, DatabaseSync].map(connect);
    for (const name of NAMES) {
      const sql = `PRAGMA @auto_vacuum = ${below(random, 3)};
        CREATE TABLE @t (k INTEGER PRIMARY KEY, v); CREATE INDEX @i ON t (v);
        WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 40)
        INSERT INTO @t SELECT x, printf('%0300d', x) FROM n`;
      for (const client of [this.#real, this.#pick(this.#clients)]) client.run({ sql, name });
    }
  }

  transact(): 'committed' | 'refused' | 'unknown' | 'partial' {
    const { commits, violations } = this.#node;
    const client = this.#pick(this.#clients);
    if (this.#oneIn(3))
      assert.equal(this.#try(client, plain(`PRAGMA ${this.#pick(PRAGMAS)}`)), null);
    const steps = this.#makeSteps();
    // An open iterator makes SQLite keep its lock and its cache beyond the transaction.
    const isReading = steps.length > 1 && !(client.db instanceof Database) && this.#oneIn(3);
    const rows = isReading ? client.db.prepare('SELECT 1 FROM t, b.t AS u').iterate() : null;
    rows?.next();
    commits.length = 0;
    const code = this.#runWithFaults(client, steps);
    rows?.return();

    const isUnknown = this.#faults.includes('lost') || this.#faults.includes('kept');
    if (code !== null) {
      assert.notDeepEqual(this.#faults, [], `${code} without a fault`);
      const right = isUnknown || commits.length > 0 ? 'SQLITE_IOERR_FSYNC' : 'SQLITE_BUSY';
      assert.equal(code, right, `${code} after ${commits.length} commits`);
    }
    for (const step of steps)
      if (code === null || step.name === null || commits.includes(step.name)) this.#real.run(step);
    this.#compare();
    assert.deepEqual(violations, []);
    if (code === null) return 'committed';
    if (isUnknown) return 'unknown';
    return commits.length > 0 ? 'partial' : 'refused';
  }

  [Symbol.dispose](): void {
    for (const { db } of [this.#real, ...this.#clients]) db.close();
    this.#node[Symbol.dispose]();
  }

  /** Returns the code of the first error, after which it ends the transaction. */
  #runWithFaults(client: Client, steps: readonly Step[]): string | null {
    this.#faults = [];
    this.#node.faultOf = (kind) => {
      if (!this.#oneIn(kind === CALL.write ? 3 : 40)) return null;
      const fault = kind === CALL.write ? this.#pick(FAULTS) : 'refused';
      this.trace.push(`  call ${kind}: ${fault}`);
      this.#faults.push(fault);
      return fault;
    };
    try {
      for (const step of steps) {
        const code = this.#try(client, step);
        if (code === null) continue;
        if (client.isOpen && step === steps.at(-1)) this.#insist(client, step);
        if (client.isOpen) assert.equal(this.#try(client, plain('ROLLBACK')), null);
        return code;
      }
      return null;
    } finally {
      this.#node.faultOf = () => null;
    }
  }

  /** Goes on after a failed commit, as careless programs do. None of it may be committed. */
  #insist(client: Client, commit: Step): void {
    if (this.#oneIn(4)) this.#try(client, plain('ROLLBACK TO part'));
    if (this.#oneIn(4)) this.#try(client, this.#makeWrite());
    if (this.#oneIn(3))
      assert.notEqual(this.#try(client, commit), null, 'a second commit succeeds');
    if (commit.sql !== 'COMMIT' && this.#oneIn(2))
      assert.equal(this.#try(client, plain('ROLLBACK TO whole; RELEASE whole')), null);
  }

  #try(client: Client, step: Step): string | null {
    this.trace.push(`${this.#clients.indexOf(client)} ${step.name ?? '-'} ${step.sql}`);
    try {
      client.run(step);
      return null;
    } catch (error) {
      this.trace.push(`  ${error.message}`);
      return CODES[error.errcode] ?? error.code;
    }
  }

  #compare(): void {
    for (const name of NAMES) {
      const right = this.#real.contentOf(name);
      using copy = this.#node.copyOf(name);
      assert.ok(contentOf(copy, 'main') === right, `the node's ${name} differs`);
      // A read can repair a connection's cache, so most transactions follow without one.
      for (const client of this.#clients.filter(() => this.#oneIn(4)))
        assert.ok(client.contentOf(name) === right, `a connection's ${name} differs`);
    }
  }

  #makeSteps(): Step[] {
    if (this.#oneIn(20)) return [{ sql: 'VACUUM b', name: 'b' }];
    if (this.#oneIn(4)) return [this.#makeWrite()];
    const begin = this.#pick(['BEGIN', 'BEGIN IMMEDIATE', 'SAVEPOINT whole']);
    const steps = [plain(begin), this.#makeWrite(), plain('SAVEPOINT part')];
    for (let left = below(this.#random, 4); left > 0; left--)
      steps.push(this.#oneIn(6) ? plain('ROLLBACK TO part') : this.#makeWrite());
    const commit = begin.startsWith('BEGIN') ? 'COMMIT' : 'RELEASE whole';
    return [...steps, plain(this.#oneIn(8) ? 'ROLLBACK' : commit)];
  }

  #makeWrite(): Step {
    const count = ++this.#count;
    const key = below(this.#random, 50);
    const sql = this.#pick([
      `REPLACE INTO @t VALUES (${key}, ${count})`,
      `REPLACE INTO @t VALUES (${key}, ${count}) RETURNING k`,
      `REPLACE INTO @t VALUES (${key}, printf('%09000d', ${count}))`,
      `UPDATE @t SET v = printf('%0300d', ${count}) WHERE k % 7 = ${key % 7}`,
      `DELETE FROM @t WHERE k = ${key} OR length(v) > 300`,
      `CREATE TABLE @u${count} (a)`,
    ]);
    return { sql, name: this.#pick(NAMES) };
  }

  #oneIn(count: number): boolean {
    return below(this.#random, count) === 0;
  }

  #pick<T>(items: readonly T[]): T {
    return items[below(this.#random, items.length)];
  }
}

function plain(sql: string): Step {
  return { sql, name: null };
}

function contentOf(db: RealDatabase, schema: string): string {
  const queries = [
    `SELECT * FROM ${schema}.t ORDER BY k`,
    `SELECT name FROM ${schema}.sqlite_schema ORDER BY name`,
    `PRAGMA ${schema}.integrity_check`,
  ];
  return JSON.stringify(queries.map((sql) => db.prepare(sql).all()));
}
