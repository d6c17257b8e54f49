// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import { formatToNumber, PLAIN_FORMAT } from '../result/format.ts';
import { type Change, ChangesReader } from '../rows/reader.ts';
import type { Connection } from '../wasm/connection.ts';
import { openEmpty, PatchedFiles, select } from '../wasm/database.suite.ts';
import { ChangeRecorder } from './change-recorder.ts';
import { parse, type TestStatement, statementOf } from './client.suite.ts';
import { apply } from './follow.suite.ts';
import { Runner } from './runner.ts';
import { schemaOf } from './schema.ts';
import { OverBudget } from './watch.ts';
import { DEFAULT_LIMITS, type Limits, type ConnectionWork } from './work.ts';

const FORMAT = formatToNumber(PLAIN_FORMAT);

/** A database whose changes are recorded, and a copy on which they are replayed. */
class Followed {
  readonly connection: Connection = openEmpty();
  readonly copy: Connection = openEmpty();
  readonly recorder = new ChangeRecorder(1000);
  readonly runner = new Runner(this.connection, {
    now: () => 0,
    recorder: this.recorder,
    version: () => NaN,
  });

  run(said: readonly TestStatement[], more: Partial<ConnectionWork & Limits> = {}): unknown[] {
    const statements = said.map(statementOf);
    const work = { statements, transaction: false, rows: true, format: FORMAT, ...more } as const;
    const outcome = this.runner.run({ mode: 'write', ...work }, { ...DEFAULT_LIMITS, ...more });
    return parse(outcome.results);
  }

  /** Returns the changes recorded since the last call, grouped by transaction. */
  take(): Change[][] {
    const transactions: Change[][] = [[]];
    for (const piece of this.recorder.take()) {
      const reader = new ChangesReader(piece);
      for (const change of reader.items())
        if (change === null) transactions.push([]);
        else transactions.at(-1)?.push(change);
      assert.ok(reader.isWhole);
    }
    assert.deepEqual(transactions.pop(), [], 'the last recorded transaction is incomplete');
    return transactions;
  }

  /** Replays the recorded changes on the copy, and compares the tables. */
  follow(what: string): void {
    for (const change of this.take().flat()) apply(this.copy, change);
    const tables = `SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'f%'`;
    const names = select(this.connection, `${tables} ORDER BY 1`);
    assert.deepEqual(select(this.copy, `${tables} ORDER BY 1`), names, `tables after ${what}`);
    for (const [name] of names) {
      const rows = (connection: Connection): readonly string[] =>
        select(connection, `SELECT * FROM "${String(name)}"`)
          .map((row) => row.map(String).join())
          .sort();
      assert.deepEqual(rows(this.copy), rows(this.connection), `${String(name)} after ${what}`);
    }
  }
}

const SCHEMA = [
  'CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE, b, c AS (a || b), d AS (b) STORED)',
  'CREATE TABLE u(a, b, PRIMARY KEY (b, a)) WITHOUT ROWID',
  'CREATE TABLE p(a INTEGER PRIMARY KEY, b REFERENCES t(id) ON DELETE CASCADE)',
  'CREATE TABLE log(a, b)',
  'CREATE TRIGGER g AFTER UPDATE ON t BEGIN INSERT INTO log VALUES (old.id, new.b); END',
  `CREATE TRIGGER r BEFORE INSERT ON u WHEN new.a = 5 BEGIN
     INSERT INTO log VALUES ('before', new.b); SELECT RAISE(FAIL, 'five'); END`,
  'CREATE VIRTUAL TABLE f USING fts5(a)',
];

test('changes are grouped by transaction, including those of triggers and foreign keys', () => {
  const database = new Followed();
  database.run([...SCHEMA, 'PRAGMA foreign_keys = ON']);
  assert.deepEqual(
    database.take().map((changes) => changes.map(({ kind }) => kind)),
    SCHEMA.map(() => ['schema']),
  );
  database.run([
    'INSERT INTO t(a, b) VALUES (1, 2), (3, 4)',
    'BEGIN; INSERT INTO p VALUES (7, 1); DELETE FROM t WHERE id = 1; COMMIT',
    'SELECT 1',
    'CREATE TABLE IF NOT EXISTS log(a)',
    "INSERT INTO f VALUES ('x')",
    'UPDATE t SET b = 9',
    'CREATE TEMP TABLE x(a); INSERT INTO x VALUES (1)',
  ]);
  const seen = database
    .take()
    .map((changes) =>
      changes.map((change) =>
        change.kind === 'schema'
          ? change.sql
          : [change.kind, change.table.name, change.before?.values, change.after?.values],
      ),
    );
  assert.deepEqual(seen, [
    [
      ['insert', 't', undefined, [1, 1, 2, null, 2]],
      ['insert', 't', undefined, [2, 3, 4, null, 4]],
    ],
    [
      ['insert', 'p', undefined, [7, 1]],
      ['delete', 't', [1, 1, 2, null, 2], undefined],
      ['delete', 'p', [7, 1], undefined],
    ],
    [
      ['update', 't', [2, 3, 4, null, 4], [2, 3, 9, null, 9]],
      ['insert', 'log', undefined, [2, 9]],
    ],
  ]);
});

test('a request that exceeds its budget still records its committed changes', () => {
  const database = new Followed();
  database.run(['CREATE TABLE t(a)']);
  database.take();
  const budget = {
    ms: 1000,
    steps: 20_000,
    valueBytesMax: 1e6,
    resultBytesMax: 1e6,
  };
  const many = `INSERT INTO t WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c)
    SELECT n FROM c LIMIT 9999`;
  database.run(['INSERT INTO t VALUES (1)', 'BEGIN', 'INSERT INTO t VALUES (2)', many], { budget });
  assert.equal(database.take().flat().length, 1);
});

const CONFLICTS = ['', '', ' OR FAIL', ' OR IGNORE', ' OR REPLACE', ' OR ABORT', ' OR ROLLBACK'];

/** Returns a random SQL statement. Many of them fail partway, or roll back earlier statements. */
function statementFrom(random: Sfc32): string {
  const one = (list: readonly string[]): string => list[below(random, list.length)] ?? '';
  const n = (): string => String(below(random, 9));
  const rows = (): string =>
    Array.from({ length: 1 + below(random, 4) }, () => `(${n()}, ${n()})`).join();
  const or = one(CONFLICTS);
  return one([
    `INSERT${or} INTO t(a, b) VALUES ${rows()}`,
    `INSERT${or} INTO u VALUES ${rows()}`,
    `INSERT${or} INTO p VALUES ${rows()}`,
    `INSERT INTO t(a, b) VALUES ${rows()} ON CONFLICT DO UPDATE SET b = excluded.b + 1`,
    `UPDATE${or} t SET a = a + 1, id = id + ${n()} WHERE id > ${n()}`,
    `UPDATE${or} u SET a = b, b = ${n()} WHERE a < ${n()}`,
    `DELETE FROM ${one(['t', 'u', 'p', 'log'])} WHERE a = ${n()}`,
    `DELETE FROM ${one(['u', 'log'])}`,
    'BEGIN',
    'COMMIT',
    'ROLLBACK',
    `SAVEPOINT ${one(['s', 'S', 'x'])}`,
    `RELEASE ${one(['s', 'x'])}`,
    `ROLLBACK TO ${one(['S', 'x'])}`,
    `ROLLBACK TO ${one(['s', 'x'])}`,
    `INSERT INTO f VALUES ('${n()}')`,
    `CREATE TABLE IF NOT EXISTS n${n()}(a, b)`,
    `CREATE TABLE n${n()} AS SELECT * FROM ${one(['t', 'u', 'log'])}`,
    `DROP TABLE IF EXISTS n${n()}`,
    `ALTER TABLE n${n()} ADD COLUMN x DEFAULT 7`,
    `ALTER TABLE n${n()} DROP COLUMN b`,
    `ALTER TABLE n${n()} RENAME TO n${n()}`,
    `INSERT INTO n${n()} VALUES ${rows()}`,
    `UPDATE n${n()} SET a = ${n()}`,
    'VACUUM',
    'PRAGMA foreign_keys = ON',
    'PRAGMA recursive_triggers = ON',
  ]);
}

test('replaying the changes reproduces the tables, despite errors and rollbacks', () => {
  const random = new Sfc32(5, 0);
  let [errors, changes] = [0, 0];
  for (let round = 0; round < 30; round++) {
    const database = new Followed();
    database.run(SCHEMA);
    for (let request = 0; request < 40; request++) {
      const said = Array.from({ length: 1 + below(random, 7) }, () => statementFrom(random));
      const transaction = below(random, 4) === 0;
      const results = JSON.stringify(database.run(said, { transaction }));
      if (results.includes('"error"')) errors++;
      if (results.includes('rows_affected')) changes++;
      database.follow(said.join('; '));
    }
  }
  assert.ok(errors > 100 && changes > 100, `${errors} errors, ${changes} changes`);
});

test('rows that remain after a statement fails inside a transaction are recorded', () => {
  const database = new Followed();
  database.run(['CREATE TABLE s(a INT) STRICT', 'CREATE TABLE t(a INTEGER PRIMARY KEY)']);
  for (const into of ['INTO s', 'INTO t', 'OR IGNORE INTO t', 'OR REPLACE INTO t']) {
    const sql = `INSERT ${into} VALUES (1), ('x')`;
    for (const said of [[sql], ['BEGIN', sql, 'COMMIT']]) {
      database.run(said);
      database.follow(said.join('; '));
    }
  }
});

test('changes are recorded even if temporary tables are named like PRAGMA functions', () => {
  const database = new Followed();
  database.run([
    'CREATE TEMP TABLE pragma_table_list(name, schema, type)',
    'CREATE TEMP TABLE pragma_table_xinfo(name, pk, hidden)',
    'CREATE TABLE t(a)',
    'INSERT INTO t VALUES (1)',
  ]);
  database.follow('temporary tables');
});

test('no-op schema statements are not recorded after VACUUM', () => {
  const database = new Followed();
  database.run(['CREATE TABLE t(a)', 'INSERT INTO t VALUES (1)']);
  database.take();
  database.run([
    'VACUUM',
    'CREATE TABLE IF NOT EXISTS t(a)',
    'VACUUM',
    'CREATE TABLE temp.t AS SELECT 2',
  ]);
  assert.deepEqual(database.take(), []);
});

test('changes are recorded even if permanent tables are named like PRAGMA functions', () => {
  const database = new Followed();
  database.run(['CREATE TABLE pragma_table_list(a)', 'CREATE TABLE pragma_table_xinfo(a)']);
  database.run(['INSERT INTO pragma_table_list VALUES (1)']);
  assert.deepEqual(
    database
      .take()
      .flat()
      .map(({ kind }) => kind),
    ['schema', 'schema', 'insert'],
  );
  assert.equal(schemaOf(database.connection).tables.size, 2);
});

test('a write is rolled back if the old values of a row cannot be read in time', () => {
  for (const transaction of [false, true])
    for (const sql of ['DELETE FROM t WHERE rowid = 1', 'DELETE FROM t RETURNING rowid']) {
      let isLate = false;
      const files = new PatchedFiles((name, file) => ({
        read: (...where) => {
          // Simulate a timeout on the file's last page, which holds the end of the row's blob. The
          // DELETE does not need that page, but the recorder reads it to get the old value.
          if (isLate && name === 'test.db' && where.includes(file.size() - 4096))
            throw new OverBudget();
          return file.read(...where);
        },
      }));
      const connection = openEmpty({ files });
      connection.exec(`PRAGMA page_size = 4096; CREATE TABLE t(a); CREATE TABLE spare(a);
        INSERT INTO t VALUES (randomblob(5000)); DROP TABLE spare; PRAGMA shrink_memory`);
      const recorder = new ChangeRecorder(1000);
      const work = { statements: [statementOf(sql)], transaction, rows: true, format: FORMAT };
      isLate = true;
      const { kind } = new Runner(connection, { now: () => 0, recorder, version: () => NaN }).run(
        { ...work, mode: 'write' },
        DEFAULT_LIMITS,
      );
      isLate = false;
      assert.equal(kind, 'unfinished');
      assert.deepEqual(recorder.take(), []);
      assert.deepEqual(select(connection, 'SELECT length(a) FROM t'), [[5000n]]);
    }
});

test('rows are not recorded if a read makes SQLite roll their transaction back', () => {
  let isLate = false;
  const files = new PatchedFiles((name, file) => ({
    read: (...where) => {
      if (isLate && name === 'test.db' && where.includes(file.size() - 4096))
        throw new OverBudget();
      return file.read(...where);
    },
  }));
  const connection = openEmpty({ files });
  connection.exec('PRAGMA page_size = 4096; CREATE TABLE t(a); CREATE TABLE big(a)');
  const recorder = new ChangeRecorder(1000);
  const runner = new Runner(connection, { now: () => 0, recorder, version: () => NaN });
  const run = (transaction: boolean, ...said: string[]): string => {
    const work = { statements: said.map(statementOf), transaction, rows: true, format: FORMAT };
    return runner.run({ ...work, mode: 'write' }, DEFAULT_LIMITS).kind;
  };
  for (const transaction of [false, true]) {
    connection.exec('PRAGMA shrink_memory');
    isLate = true;
    const undone = ["INSERT INTO t VALUES ('undone')", 'SELECT count(*) FROM big'];
    assert.equal(run(transaction, ...(transaction ? [] : ['BEGIN']), ...undone), 'unfinished');
    isLate = false;
    run(false, "INSERT INTO t VALUES ('kept')");
    const items = recorder.take().flatMap((piece) => [...new ChangesReader(piece).items()]);
    assert.deepEqual(
      items.map((item) => (item?.kind === 'insert' ? item.after?.values : item)),
      [['kept'], null],
    );
  }
});

test('the tables that ANALYZE creates are not recorded, since nobody else can create them', () => {
  const database = new Followed();
  database.run(['CREATE TABLE t(a UNIQUE)', 'INSERT INTO t VALUES (1)']);
  database.take();
  database.run(['ANALYZE', 'DROP TABLE sqlite_stat1', 'PRAGMA optimize = 0x10002']);
  assert.deepEqual(database.take(), []);
});

test('a cached statement without effect is recorded once a rollback gives it one', () => {
  const database = new Followed();
  database.run(['CREATE TABLE t(a)', 'CREATE INDEX i ON t(a)']);
  database.take();
  const drop = 'DROP INDEX IF EXISTS i';
  database.run(['BEGIN', 'DROP INDEX i', drop, 'ROLLBACK', drop]);
  assert.deepEqual(database.take(), [[{ kind: 'schema', sql: drop }]]);
});

test('a request gives up after any failed read, also one that SQLite ignores', () => {
  const requests = [
    ['INSERT INTO t VALUES (1)', 'CREATE TABLE u(a)', 'INSERT INTO t VALUES (2)'],
    ['INSERT INTO t SELECT count(*) FROM pragma_table_list'],
    ['INSERT INTO t SELECT * FROM pragma_integrity_check'],
    ['PRAGMA integrity_check'],
  ];
  for (const said of requests)
    for (const transaction of [false, true])
      for (const recorder of [null, new ChangeRecorder(1000)]) {
        let [readsLeft, hasFailed] = [Infinity, true];
        const files = new PatchedFiles((_name, file) => ({
          read: (...where) => {
            if (readsLeft-- !== 0) return file.read(...where);
            hasFailed = true;
            throw new OverBudget();
          },
        }));
        const connection = openEmpty({ files });
        connection.exec('CREATE TABLE t(a); CREATE VIRTUAL TABLE f USING fts5(a)');
        const runner = new Runner(connection, { now: () => 0, recorder, version: () => NaN });
        const work = { statements: said.map(statementOf), transaction, rows: true, format: FORMAT };
        for (let reads = 0; hasFailed; reads++) {
          connection.exec('DELETE FROM t; DROP TABLE IF EXISTS u');
          // The next use of the virtual table then reads its configuration again.
          connection.exec('PRAGMA writable_schema = RESET; PRAGMA shrink_memory');
          hasFailed = false;
          readsLeft = reads;
          const { kind } = runner.run({ ...work, mode: 'write' }, DEFAULT_LIMITS);
          readsLeft = Infinity;
          const what = `read ${reads} of ${said.join('; ')}`;
          assert.equal(kind, hasFailed ? 'unfinished' : 'done', what);
          if (hasFailed && (transaction || said.length === 1))
            assert.deepEqual(select(connection, 'SELECT * FROM t'), [], what);
        }
      }
});

test('a REPLACE that fails before it overwrites its row has deleted nothing', () => {
  const database = new Followed();
  database.run([
    'CREATE TABLE s(a INTEGER PRIMARY KEY, b INT) STRICT',
    'INSERT INTO s VALUES (1, 1)',
  ]);
  const replace = "INSERT OR REPLACE INTO s VALUES (1, 'x')";
  assert.match(JSON.stringify(database.run(['BEGIN', replace, 'COMMIT'])), /cannot store TEXT/);
  database.follow(replace);
});
