// Tier: long

import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { apply } from '../../sqlite/execute/follow.suite.ts';
import { ChangesReader } from '../../sqlite/rows/reader.ts';
import { openEmpty, select } from '../../sqlite/wasm/database.suite.ts';
import { TestGroup, type TestNode } from '../machine/group.suite.ts';
import { unpackBody } from './entry.ts';

const CREATE = [
  'CREATE TABLE t (a INTEGER PRIMARY KEY, b)',
  'CREATE TABLE u (a INTEGER PRIMARY KEY, t REFERENCES t)',
  'CREATE VIRTUAL TABLE f USING fts5(b)',
];

const numbers = (count: number): string =>
  `WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < ${count})`;

/**
 * Functions that generate test SQL. The last few write so much data that they run on a worker
 * thread and produce several log entries.
 */
const STATEMENTS: readonly ((some: number) => string)[] = [
  (some) => `INSERT INTO t (b) VALUES (${some})`,
  (some) => `INSERT INTO t (b) VALUES (printf('%.*c', ${some * 10}, 'x'))`,
  (some) => `UPDATE t SET b = b || ${some} WHERE a % 10 = ${some % 10}`,
  (some) => `DELETE FROM t WHERE a > ${some * 10}`,
  (some) => `INSERT OR REPLACE INTO u VALUES (${some}, ${some})`,
  (some) => `INSERT INTO f VALUES ('word ${some}')`,
  (some) => `INSERT INTO f(f) VALUES ('${some % 2 === 0 ? 'optimize' : 'rebuild'}')`,
  (some) => `CREATE INDEX IF NOT EXISTS i${some % 3} ON t(b)`,
  (some) => `DROP INDEX IF EXISTS i${some % 3}`,
  (some) => `PRAGMA foreign_keys = ${some % 2}`,
  () => 'VACUUM',
  (some) => `INSERT INTO t (b) ${numbers(500)} SELECT x || ${some} FROM n`,
  (some) => `INSERT INTO t (b) ${numbers(some % 9)} SELECT printf('%d %.*c', x, 20000, 'x') FROM n`,
  (some) => `UPDATE t SET b = printf('%d %.*c', ${some}, 20000, 'y') WHERE a % 99 = ${some}`,
];

interface Request {
  /** Index of the request's last entry. */
  readonly index: Index;
  readonly statements: readonly string[];
  readonly transaction: boolean;
}

/** The reference model: runs committed requests on an ordinary SQLite database. */
class Model {
  readonly #database = new DatabaseSync(':memory:', { enableForeignKeyConstraints: false });
  readonly #requests: Request[] = [];

  add(request: Request): void {
    this.#requests.push(request);
  }

  /** Discards the requests after `index`. */
  dropAfter(index: Index): void {
    while ((this.#requests.at(-1)?.index ?? 0) > index) this.#requests.pop();
  }

  rows(sql: string, committed: Index): unknown[][] {
    for (const { index, statements, transaction } of this.#requests.splice(0)) {
      assert(index <= committed);
      if (transaction) this.#execute(`BEGIN; ${statements.join('; ')}; COMMIT`);
      else for (const statement of statements) this.#execute(statement);
    }
    return this.#database
      .prepare(sql)
      .all()
      .map((row) => Object.values(row));
  }

  #execute(sql: string): void {
    try {
      this.#database.exec(sql);
    } catch {
      // Ignore the error. If the nodes did not fail the same way, the final comparison shows it.
      if (this.#database.isTransaction) this.#database.exec('ROLLBACK');
    }
  }
}

/** A client that reads the change stream from any node, and replays it on its own database. */
class Follower {
  readonly #connection = openEmpty();
  #index: Index = 0;

  /** Replays the next changes from a node. Returns false if the node does not have them. */
  follow({ machine }: TestNode): boolean {
    for (;;) {
      const part = machine.changes.read(this.#index);
      if (part === null) return false;
      for (const record of part.records) {
        const reader = new ChangesReader(unpackBody(record) as Uint8Array);
        // Null items mark the ends of transactions and change nothing.
        for (const change of reader.items()) if (change !== null) apply(this.#connection, change);
        assert(reader.isWhole);
      }
      if (part.through <= this.#index) return true;
      this.#index = part.through;
    }
  }

  rows(sql: string): unknown[][] {
    return select(this.#connection, sql).map((row) => row.map(plainValue));
  }
}

function plainValue(value: unknown): unknown {
  return typeof value === 'bigint' ? Number(value) : value;
}

function runRandomHistory(seed: number, steps: number): void {
  const random = new Sfc32(seed, 0);
  const group = new TestGroup(3);
  const follower = new Follower();
  const model = new Model();
  const pick = <T>(of: readonly T[]): T => of[below(random, of.length)] as T;
  const write = (statements: readonly string[], transaction: boolean): void => {
    const isLong = group.execute(statements, { transaction }) === null;
    if (isLong) group.append(group.finish().entries);
    model.add({ index: group.log.length, statements, transaction });
    // This request spans several entries and is not atomic. Commit them all now, because the model
    // cannot represent a leader change that keeps only some of its statements.
    if (isLong && !transaction) group.committed = group.log.length;
  };
  write(CREATE, false);
  group.commit();
  const elect = (): void => {
    const kept = group.committed + below(random, group.log.length - group.committed + 1);
    model.dropAfter(kept);
    group.elect(pick(group.nodes.filter((node) => node !== group.leader)), kept);
  };
  const commit = (): void => {
    group.committed += below(random, group.log.length - group.committed + 1);
    for (const node of group.nodes) if (below(random, 3) > 0) group.catchUp(node);
  };
  const events: readonly (() => void)[] = [
    elect,
    () => {
      const at = below(random, 3);
      if (group.nodes[at] === group.leader) elect();
      group.catchUp(group.restart(at));
    },
    () => void pick(group.nodes).persist(),
    () => {
      const node = pick(group.nodes.filter((node) => node !== group.leader));
      const path = `/data/copy${group.log.length}`;
      if (node.disk.exists(path)) return;
      node.disk.replace(path, group.leader.copy());
      node.restore(path);
      group.catchUp(node);
    },
  ];
  let followed = 0;
  for (let step = 0; step < steps; step++) {
    if (follower.follow(pick(group.nodes))) followed++;
    if (below(random, 8) === 0) pick(events)();
    else {
      const statements = Array.from({ length: 1 + below(random, 4) }, () => {
        return pick(STATEMENTS)(below(random, 100));
      });
      write(statements, below(random, 3) === 0);
    }
    commit();
  }
  group.compare();
  assert(
    group.nodes.some((node) => follower.follow(node)),
    'no node has the changes that the subscriber still needs',
  );
  assert(followed > steps / 4, `only ${followed} change stream reads succeeded in ${steps} steps`);
  for (const sql of ['SELECT * FROM t', 'SELECT * FROM u', 'SELECT * FROM f']) {
    const want = model.rows(sql, group.committed);
    const [result] = group.leader.read([sql]) as { readonly values?: unknown[][] }[];
    assert.deepEqual(result?.values ?? [], want);
    if (!sql.endsWith('f')) assert.deepEqual(follower.rows(sql), want);
  }
}

for (const seed of [1, 2, 3]) {
  test(`nodes match each other and ordinary SQLite under random faults (seed ${seed})`, () => {
    runRandomHistory(seed, 60);
  });
}

test('a change stream that starts mid-transaction gets the whole transaction', () => {
  const group = new TestGroup(1);
  group.write(CREATE);
  const before = group.log.length;
  group.write([`INSERT INTO t (b) ${numbers(20)} SELECT randomblob(20000) FROM n`]);
  group.commit(group.log.length - 1);
  const { changes, applied } = group.leader.machine;
  const start = changes.startAfter(applied);
  group.commit();
  assert.ok(start < applied);
  assert.deepEqual(changes.read(start), changes.read(before));
});
