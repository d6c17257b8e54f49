// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { Client, type Options, parse, type TestStatement } from './client.suite.ts';
import type { Budget } from './work.ts';

/** Returns a WITH clause whose table `c(n)` counts from 1 to `last`, or endlessly by default. */
const count = (last = '1e99'): string =>
  `WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < ${last})`;

const PLENTY: Budget = {
  steps: 1e9,
  ms: 1e9,
  valueBytesMax: 1e9,
  resultBytesMax: 1e9,
};

test('run() stops a statement at its time limit and rolls it back', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a)', 'INSERT INTO t VALUES (1)']);
  client.tickMs = 10;
  const write = client.run([`INSERT INTO t ${count()} SELECT n FROM c`, 'SELECT 1'], {
    statementMs: 50,
  });
  assert.match(JSON.stringify(write), /^\[\{"error":"execute timeout: stopped after 50 ms/);
  const read = client.run([`${count()} SELECT count(*) FROM c`], { mode: 'read', statementMs: 50 });
  assert.match(JSON.stringify(read), /^\[\{"error":"query timeout/);
  assert.deepEqual(client.rows('SELECT a FROM t'), [[1]]);
});

test('run() interrupts a statement when stop() returns a reason, and reports the reason', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a)']);
  let asked = 0;
  const stop = (): string | null => (++asked === 100 ? 'the node is stopping' : null);
  const statements = [
    'BEGIN',
    'INSERT INTO t VALUES (1)',
    `UPDATE t SET a = (${count()} SELECT max(n) FROM c)`,
  ];
  const results = client.run([...statements, 'COMMIT'], { stop });
  assert.deepEqual(results.slice(2), [
    { error: 'the node is stopping' },
    { error: 'cannot commit - an earlier error rolled back the transaction' },
  ]);
  assert.deepEqual(client.rows('SELECT a FROM t'), []);
});

test('run() enforces the time limit while SQLite is still preparing a statement', () => {
  const client = new Client();
  client.tickMs = 1;
  const windows = Array.from({ length: 50 }, (_, at) => `min(1) OVER (ORDER BY ${at})`);
  const statements = [`SELECT ${windows.join()}`];
  assert.equal(client.try(statements, { budget: { ...PLENTY, ms: 10 } }).kind, 'unfinished');
  const [result] = client.run(statements, { mode: 'read', statementMs: 50 });
  assert.match(JSON.stringify(result), /^{"error":"query timeout/);
});

test('run() rejects nesting that would overflow the stack of SQLite', () => {
  const client = new Client();
  const levels = Array.from({ length: 700 }, (_, at) => at);
  client.run(levels.map((at) => `CREATE TABLE t${at}(a)`));
  client.run(
    levels.slice(1).map((at) => {
      const body = `INSERT INTO t${at} VALUES (new.a)`;
      return `CREATE TRIGGER i${at} AFTER INSERT ON t${at - 1} BEGIN ${body}; END`;
    }),
  );
  const results = client.run(['INSERT INTO t0 VALUES (1)', 'INSERT INTO t600 VALUES (1)']);
  assert.match(JSON.stringify(results[0]), /^{"error":"triggers, .* nested too deeply/);
  assert.deepEqual(client.rows('SELECT a FROM t699'), [[1]]);
});

test('run() exceeds its budget when a slow function is called with a long value', () => {
  const client = new Client();
  const kindOf = (sql: string, length: number): string =>
    client.try([[sql, 'a'.repeat(length)]], { mode: 'read', budget: PLENTY }).kind;
  assert.equal(kindOf("SELECT instr(?, 'b')", 1000), 'done');
  assert.equal(kindOf("SELECT instr(?, 'b')", 2000), 'unfinished');
  assert.equal(kindOf('SELECT upper(?)', 2000), 'done');
  const many = Array.from({ length: 20 }, (_, at) => `replace(?1, 'a', ${at})`);
  assert.equal(kindOf(`SELECT ${many.join()}`, 1), 'unfinished');
});

test('run() detects slow functions in triggers, constraints and generated columns', () => {
  const slow = "instr(a, 'b')";
  const schemas: readonly string[] = [
    `CREATE TRIGGER i AFTER INSERT ON t BEGIN SELECT instr(new.a, 'b'); END`,
    `ALTER TABLE t ADD COLUMN b CHECK (${slow} = 0)`,
    `ALTER TABLE t ADD COLUMN b AS (${slow}) NOT NULL`,
    `CREATE INDEX i ON t(${slow})`,
    `CREATE INDEX i ON t(a) WHERE ${slow} = 0`,
  ];
  for (const schema of schemas) {
    const client = new Client();
    client.run(['CREATE TABLE t(a)']);
    const insert = (length: number): string =>
      client.try([['INSERT INTO t(a) VALUES (?)', 'a'.repeat(length)]], { budget: PLENTY }).kind;
    assert.equal(insert(2000), 'done');
    client.run([schema]);
    // After the schema change, the INSERT calls instr(), which is slow on long text. The long
    // INSERT must now be left unfinished, so that it cannot block the main thread. This applies
    // even though the statement was prepared and cached before the change.
    assert.deepEqual([insert(1), insert(2000)], ['done', 'unfinished'], schema);
  }
});

test('run() exceeds its budget when a slow generated column reads a long value', () => {
  const client = new Client();
  client.run(["CREATE TABLE t(a, b AS (instr(a, 'b')))"]);
  client.run([['INSERT INTO t VALUES (?), (?)', 'a', 'a'.repeat(2000)]]);
  const kindOf = (sql: string): string => client.try([sql], { mode: 'read', budget: PLENTY }).kind;
  assert.equal(kindOf('SELECT b FROM t WHERE rowid = 1'), 'done');
  assert.equal(kindOf('SELECT b FROM t WHERE rowid = 2'), 'unfinished');
  assert.equal(kindOf('SELECT a FROM t WHERE rowid = 2'), 'done');
  const many = Array.from({ length: 20 }, () => 'b').join();
  assert.equal(kindOf(`SELECT ${many} FROM t WHERE rowid = 1`), 'unfinished');
});

test('run() exceeds its budget when short SQL compiles to very long bytecode', () => {
  const client = new Client();
  const names = Array.from({ length: 12 }, (_, at) => `c${at + 1} AS (c${at} + c${at})`);
  const checks = Array.from({ length: 900 }, (_, at) => `upper(a) <> '${at}'`);
  client.run([
    `CREATE TABLE t(c0, ${names.join()})`,
    `CREATE TABLE u(a CHECK (${checks.join(' AND ')}))`,
  ]);
  const kindOf = (...statements: TestStatement[]): string =>
    client.try(statements, { budget: PLENTY }).kind;
  assert.equal(kindOf('SELECT c3 FROM t'), 'done');
  assert.equal(kindOf('SELECT c12 FROM t'), 'unfinished');
  assert.equal(kindOf(['INSERT INTO u VALUES (?)', 'a']), 'done');
  assert.equal(kindOf(['INSERT INTO u VALUES (?)', 'a'.repeat(16_000)]), 'unfinished');
});

test('run() under a budget can modify a virtual table, but not search it', () => {
  const client = new Client();
  client.run(['CREATE VIRTUAL TABLE r USING rtree(id, x, y)']);
  client.run(['CREATE VIRTUAL TABLE f USING fts5(a)', 'CREATE TABLE t(a)']);
  client.run(['CREATE TRIGGER i AFTER INSERT ON t BEGIN INSERT INTO f VALUES (new.a); END']);
  const kindOf = (sql: string): string => client.try([sql], { budget: PLENTY }).kind;
  assert.equal(kindOf("INSERT INTO f VALUES ('a b')"), 'done');
  assert.equal(kindOf("INSERT INTO t VALUES ('a c')"), 'done');
  assert.equal(kindOf("SELECT rowid FROM f WHERE f MATCH 'a'"), 'unfinished');
  assert.equal(kindOf("SELECT 1 FROM t WHERE a IN (SELECT a FROM f('a'))"), 'unfinished');
  assert.equal(kindOf("UPDATE f SET a = 'a d' WHERE rowid = 2"), 'done');
  assert.equal(kindOf('INSERT INTO r VALUES (1, 2, 3)'), 'done');
  assert.equal(kindOf('SELECT x FROM r WHERE id = 1'), 'done');
  assert.equal(kindOf('SELECT id FROM r WHERE x > 1'), 'unfinished');
  assert.equal(kindOf("SELECT value FROM json_each('[1, 2]')"), 'done');
  assert.deepEqual(client.rows("SELECT a FROM f('a')"), [['a b'], ['a d']]);
});

test('run() never interrupts a statement that has already committed', () => {
  // Statements are interrupted from SQLite's progress handler. SQLite may call that handler after a
  // statement has committed. Interrupting then would make the retry insert the row a second time.
  const insert: TestStatement = ['INSERT INTO t VALUES (abs(?))', 1n];
  const statements = Array.from({ length: 100 }, () => insert);
  const kinds = Array.from({ length: 16 }, (_, ms) => {
    const client = new Client();
    client.run(['CREATE TABLE t(a)']);
    client.tickMs = 1;
    const outcome = client.try(statements, { budget: { ...PLENTY, ms } });
    if (outcome.kind === 'unfinished') client.try(statements, {}, outcome);
    assert.deepEqual(client.rows('SELECT count(*) FROM t'), [[100]], `${ms} ms`);
    return outcome.kind;
  });
  assert.ok(kinds.includes('unfinished'));
});

test('run() rolls back a transaction that exceeds its budget at commit', () => {
  const client = new Client();
  client.run([
    'CREATE VIRTUAL TABLE f USING fts5(a)',
    // These FTS5 settings make the next commit rewrite the whole full-text index.
    ...['pgsz', 'automerge', 'crisismerge'].map(
      (name, at) => `INSERT INTO f(f, rank) VALUES ('${name}', ${[32, 0, 2][at]})`,
    ),
    `INSERT INTO f ${count('1000')} SELECT n FROM c`,
  ]);
  const statements = ["INSERT INTO f VALUES ('a')"];
  const budget = { ...PLENTY, steps: 1000 };
  assert.equal(client.try(statements, { transaction: true, budget }).kind, 'unfinished');
  assert.deepEqual(client.rows("SELECT a FROM f('a')"), []);
  assert.deepEqual(client.run(statements, { transaction: true }), [
    { last_insert_id: 1001, rows_affected: 1 },
  ]);
});

test('run() returns an error in place of results that are too large', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a)']);
  const limits: readonly Options[] = [{ rowsMax: 100 }, { resultBytesMax: 1000 }];
  for (const limit of limits) {
    const insert = `INSERT INTO t ${count('1000')} SELECT n FROM c RETURNING a`;
    const statements = [
      'SELECT 1 AS a',
      `${count('1000')} SELECT n FROM c`,
      insert,
      'SELECT 2 AS a',
    ];
    const [first, read, write, last] = client.run(statements, { rows: true, ...limit });
    assert.deepEqual(first, { columns: ['a'], types: ['integer'], values: [[1]] });
    assert.match(JSON.stringify(read), /result too large: more than \d+ rows or \d+ bytes; fetch/);
    assert.match(JSON.stringify(write), /result too large/);
    assert.deepEqual(last, { columns: ['a'], types: ['integer'], values: [[2]] });
    assert.deepEqual(client.rows('SELECT a FROM t'), []);
  }
});

test('run() suggests a remedy when memory runs out or a value is too large', () => {
  const client = new Client(undefined, 2 ** 24);
  const sort = `${count('1000000')} SELECT n, randomblob(100) AS b FROM c ORDER BY b`;
  assert.match(JSON.stringify(client.run([sort], { rows: true })), /out of memory: .*less data/);
  const large = 'SELECT zeroblob(2000000000)';
  assert.match(JSON.stringify(client.run([large])), /too big: the limit is \d+ bytes; split/);
  assert.deepEqual(client.rows('SELECT 1'), [[1]]);
});

test('run() stops at a statement that exceeds the budget, and keeps earlier ones', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a)']);
  const heavy = `INSERT INTO t ${count('5000')} SELECT n FROM c`;
  const budgets: readonly (readonly [string, Partial<Budget>])[] = [
    [heavy, { steps: 10_000 }],
    [heavy, { ms: -1 }],
    ['INSERT INTO t VALUES (zeroblob(2000))', { valueBytesMax: 1000 }],
    [`INSERT INTO t ${count('500')} SELECT n FROM c RETURNING a`, { resultBytesMax: 1000 }],
    [`DELETE FROM t /* ${'long '.repeat(5000)} */`, {}],
    [`INSERT INTO t VALUES ('a' LIKE '%${'a'.repeat(200)}')`, {}],
    ['CREATE TEMP TABLE x(a)', {}],
    ['PRAGMA defer_foreign_keys = ON', {}],
  ];
  for (const [sql, less] of budgets) {
    client.run(['DELETE FROM t']);
    const statements = [
      'INSERT INTO t VALUES (1)',
      'BEGIN',
      'INSERT INTO t VALUES (2)',
      sql,
      'COMMIT',
    ];
    const outcome = client.try(statements, { budget: { ...PLENTY, ...less } });
    assert.equal(outcome.kind, 'unfinished', sql);
    assert.deepEqual(outcome.place, { text: 1, from: 0, used: 0 });
    assert.deepEqual(client.rows('SELECT a FROM t'), [[1]]);
  }
});

test('run() resumes on another connection with the same rowid and change count', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(id INTEGER PRIMARY KEY, a, b)', 'CREATE TABLE u(a)']);
  const statements: readonly TestStatement[] = [
    'INSERT INTO t(id, a) VALUES (70, 1), (71, 1), (72, 1)',
    [
      `INSERT INTO u VALUES (?); INSERT INTO t(a, b)
         SELECT last_insert_rowid() + changes(), (${count('5000')} SELECT max(n) FROM c) + ?`,
      5n,
      6n,
    ],
    'DROP TABLE IF EXISTS nope',
  ];
  const outcome = client.try(statements, { budget: { ...PLENTY, steps: 10_000 } });
  assert.equal(outcome.kind, 'unfinished');
  assert.deepEqual(outcome.place, { text: 1, from: 25, used: 1 });
  const other = new Client(client.files);
  const done = other.try(statements, {}, structuredClone(outcome));
  assert.deepEqual(parse(done.results), [
    { last_insert_id: 72, rows_affected: 3 },
    { last_insert_id: 73, rows_affected: 1 },
    { last_insert_id: 73, rows_affected: 1 },
  ]);
  assert.deepEqual(other.rows('SELECT a, b FROM t WHERE id = 73'), [[2, 5006]]);
});

test('run() gives the same results however often a request is suspended and resumed', async () => {
  const sql = fc.constantFrom(
    'INSERT INTO t(a) VALUES (1); INSERT INTO t(a) SELECT a + 1 FROM t',
    `INSERT INTO t(a) ${count('300')} SELECT n + changes() FROM c`,
    'INSERT INTO t(a) SELECT last_insert_rowid()',
    'DELETE FROM t WHERE id % 3 = 0 RETURNING a',
    'SELECT count(*), sum(a) FROM t',
    'UPDATE t SET a = a + 1; DROP TABLE IF EXISTS nope',
    'BEGIN',
    'COMMIT',
    'ROLLBACK',
    'SAVEPOINT s',
    'INSERT INTO t SELECT * FROM t',
    'PRAGMA recursive_triggers = ON',
    '-- nothing',
  );
  const options = fc.record({ transaction: fc.boolean(), rows: fc.boolean() });
  await fc.assert(
    fc.property(
      fc.array(sql, { maxLength: 8 }),
      options,
      fc.nat(5),
      (statements, options, thousands) => {
        const create = 'CREATE TABLE t(id INTEGER PRIMARY KEY, a)';
        const whole = new Client();
        whole.run([create]);
        const wanted = whole.run(statements, options);
        const budget = { ...PLENTY, steps: 100 + 1000 * thousands };
        let client = new Client();
        client.run([create]);
        let outcome = client.try(statements, { ...options, budget });
        let text = -1;
        while (outcome.kind === 'unfinished') {
          client = new Client(client.files);
          // `budget` limits the work per attempt. If two attempts in a row stopped in the same
          // statement, make the next attempt without a limit.
          const isStuck = text === outcome.place.text;
          ({ text } = outcome.place);
          outcome = client.try(
            statements,
            { ...options, budget: isStuck ? null : budget },
            outcome,
          );
        }
        assert.deepEqual(parse(outcome.results), wanted);
        assert.deepEqual(client.rows('SELECT * FROM t'), whole.rows('SELECT * FROM t'));
      },
    ),
    { numRuns: 40 },
  );
});

test('run() limits the total size of many results that have one row each', () => {
  const client = new Client();
  const statements = Array.from({ length: 5 }, () => 'SELECT zeroblob(900)');
  const results = client.run(statements, { mode: 'read', resultBytesMax: 2000 });
  assert.match(JSON.stringify(results[0]), /"values"/);
  assert.match(JSON.stringify(results.at(-1)), /result too large/);
  const budget = { ...PLENTY, resultBytesMax: 2000 };
  assert.equal(client.try(statements, { mode: 'read', budget }).kind, 'unfinished');
});
