import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  mergeSession,
  SQLITE_SESSION,
  takeSession,
  withExtension,
} from '../request/session-state.ts';
import { Client, type Options, parse } from './client.suite.ts';
import { usePragma } from './pragmas.ts';
import { type Answer, compareWithSqlite } from './session-model.suite.ts';

/** Begins a session on the connection of `client`. */
function sessionOn(client: Client, options: Options = {}) {
  let session = { ...SQLITE_SESSION, foreignKeys: true as boolean | null };
  return (...statements: readonly string[]): Answer[] => {
    const all = { rows: true, mayStayOpen: true, session, ...options };
    let outcome = client.try(statements, all);
    while (outcome.kind === 'unfinished') outcome = client.try(statements, all, outcome);
    const { body, session: after = session } = takeSession(outcome.results);
    session = mergeSession(session, { before: session, after });
    const results = parse(body) as { error?: string; values?: unknown[][] }[];
    return results.map(({ error, values = [] }) =>
      error === undefined ? { values: values.flat().join() } : { error },
    );
  };
}

/** Begins a session of a database with a table `t`. A request returns its last answer. */
function begin(options: Options = {}): (sql: string) => string {
  const client = new Client();
  client.run(['CREATE TABLE t (a, b); INSERT INTO t (a) VALUES (1), (2), (3)']);
  const send = sessionOn(client, options);
  return (sql) => send(sql).flatMap(Object.values).join();
}

test('a session gives the results of a connection, or names the object that it lost', async (t) => {
  const first = Number(process.env['PROPERTY_SEED'] ?? 1);
  const tally = { equal: 0, refused: 0 };
  const client = new Client();
  const open = () => {
    const send = sessionOn(client);
    return (statements: readonly string[]) => Promise.resolve(send(...statements));
  };
  for (let seed = first; seed < first + Number(process.env['SEEDS'] ?? 10); seed++)
    await compareWithSqlite({ send: open(), other: open() }, { seed, requests: 40 }, tally);
  t.diagnostic(JSON.stringify(tally));
  assert(tally.refused > 0 && tally.refused < tally.equal / 4);
});

test('a lost table hides the stored one until it is dropped', () => {
  for (const options of [{}, { rights: { reads: ['t'], writes: ['t'] } }]) {
    const run = begin(options);
    assert.equal(run('CREATE TEMP TABLE t AS SELECT * FROM main.t'), '');
    assert.match(run('DELETE FROM t'), /temporary table "t" ended.*DROP TABLE temp\."t"/);
    assert.equal(run('DROP TABLE t'), '');
    assert.equal(run('SELECT a FROM t'), '1,2,3');
  }
});

test('a lost trigger stops only the statements that would fire it', () => {
  const run = begin();
  run(`CREATE TEMP TRIGGER "it's ""on""" AFTER UPDATE OF "b" ON t BEGIN SELECT 1; END`);
  assert.equal(run('UPDATE t SET a = a + 1; UPDATE t SET b = 1 WHERE 0; SELECT a FROM t'), '2,3,4');
  assert.equal(run('ALTER TABLE t RENAME b TO c; ALTER TABLE t RENAME TO u'), '');
  assert.match(run('UPDATE OR IGNORE u SET c = 1'), /temporary trigger "it's ""on""" ended/);
  assert.equal(run('DROP TABLE u; CREATE TABLE u AS SELECT 1 AS c; UPDATE u SET c = 2'), '');
});

test('a program may create the same temporary objects in each request', () => {
  const use = 'INSERT INTO x SELECT a FROM t; SELECT a FROM x';
  const table = 'CREATE TEMP TABLE IF NOT EXISTS x (a)';
  for (const sql of [
    `CREATE TEMP TABLE x (a); CREATE INDEX i ON x (a); ${use}`,
    `DROP TABLE IF EXISTS x; CREATE TABLE temp.x (a); ${use}`,
    `${table}; CREATE UNIQUE INDEX IF NOT EXISTS i ON x (a); DELETE FROM x; ${use}`,
    `${table}; ${use}; DELETE FROM x RETURNING a`,
    'CREATE TEMP TABLE t AS SELECT * FROM t; SELECT a FROM t',
    'CREATE TEMP VIEW IF NOT EXISTS v AS SELECT a FROM t; SELECT a FROM v',
    `${table}; CREATE TEMP TRIGGER IF NOT EXISTS r UPDATE ON t
     BEGIN INSERT INTO x VALUES (new.a); END; DELETE FROM x; UPDATE t SET b = 1; SELECT a FROM x`,
  ]) {
    const run = begin();
    for (let count = 0; count < 3; count++) assert.equal(run(sql), '1,2,3', sql);
  }
});

test('a rebuild may reuse the name of a temporary table that had rows', () => {
  const run = begin();
  const rebuild = `CREATE TEMP TABLE IF NOT EXISTS bak (a UNIQUE);
    REPLACE INTO bak SELECT a FROM t; DELETE FROM t; INSERT INTO t (a) SELECT a FROM bak`;
  for (let count = 0; count < 2; count++) assert.equal(run(`${rebuild}; SELECT a FROM t`), '1,2,3');
});

test('queries of the schema work after a temporary object was lost', () => {
  const both = 'SELECT * FROM sqlite_master UNION ALL SELECT * FROM sqlite_temp_master';
  for (const object of [
    'TABLE bak (a)',
    'TABLE t (a)',
    'TRIGGER r DELETE ON t BEGIN SELECT 1; END',
  ]) {
    const run = begin();
    run(`CREATE TABLE u (c); CREATE TEMP ${object}`);
    const list = "SELECT name FROM pragma_table_list WHERE schema <> 'temp'";
    assert.equal(run(`${list} ORDER BY 1`), 'sqlite_schema,t,u');
    assert.equal(run(`${list} AND name = 't'`), 't');
    assert.equal(run(`SELECT type FROM (${both}) WHERE name = 'u'`), 'table');
    assert.match(run('PRAGMA table_list'), /main,u,table/);
  }
});

test('a stored table may take the name of a temporary one that has ended', () => {
  const run = begin();
  run('CREATE TEMP TABLE x (a)');
  assert.equal(run('SELECT * FROM x'), 'no such table: x');
  assert.equal(run('CREATE TABLE x AS SELECT 7; SELECT * FROM x'), '7');
});

test('a refused write stops the later writes of its request and its transaction', () => {
  for (const [object, write] of [
    ['TABLE t AS SELECT * FROM t', 'INSERT INTO u SELECT * FROM t'],
    ['TRIGGER r INSERT ON u BEGIN SELECT 1; END', 'INSERT INTO u VALUES (1)'],
  ] as const) {
    const move = [write, 'DROP TABLE main.t'];
    for (const requests of [[move], [['BEGIN'], ...move.map((sql) => [sql]), ['COMMIT']]]) {
      const send = sessionOn(new Client());
      send('CREATE TABLE t AS SELECT 1', 'CREATE TABLE u (a)', `CREATE TEMP ${object}`);
      const answers = requests.flatMap((request) => send(...request));
      assert.deepEqual(send('DELETE FROM main.t RETURNING *'), [{ values: '1' }]);
      assert.match(JSON.stringify(answers), /an earlier write .* was refused/);
    }
  }
});

test('a copy runs without a lost trigger, and warns, unless its error stops the rebuild', () => {
  const client = new Client();
  const send = sessionOn(client);
  send('CREATE TABLE old AS SELECT 1', 'CREATE TABLE t (a)');
  send('CREATE TEMP TRIGGER r INSERT ON t BEGIN SELECT 1; END');
  const statement = 'INSERT INTO t SELECT * FROM old';
  assert.match(JSON.stringify(send(`${statement}; DROP TABLE old`)), /temporary trigger/);
  send(statement, 'INSERT INTO t VALUES (2)');
  assert.deepEqual(client.rows('SELECT * FROM t'), [[1]]);
  assert.deepEqual(client.notices, [{ kind: 'lost trigger', statement }]);
});

test('a session ignores the unrelated objects in a state of release 0.7', () => {
  const session = withExtension(SQLITE_SESSION, '010000000401780000') ?? undefined;
  assert.equal(session?.temporary?.[0]?.name, 'x');
  assert.deepEqual(new Client().run(['DELETE FROM x'], { session }), [
    { error: 'no such table: x' },
  ]);
});

test('a session may use any number of names, and remembers those that hide stored ones', () => {
  const run = begin();
  run('CREATE TEMP TABLE t (a)');
  const names = Array.from({ length: 100 }, (_, at) => `${'x'.repeat(100)}${at}`);
  assert.equal(run(names.map((name) => `CREATE TEMP TABLE ${name} (a);`).join('')), '');
  assert.match(run('DELETE FROM t'), /"t" ended/);
  assert.match(run(`DELETE FROM ${names[0]}`), /^no such table/);
});

test('a session that has lost more than it can remember runs nothing more', () => {
  const run = begin();
  assert.equal(run(`CREATE TEMP TRIGGER ${'r'.repeat(9000)} DELETE ON t BEGIN SELECT 1; END`), '');
  assert.match(run('DELETE FROM t'), /more temporary objects than it can remember/);
});

test('query_only refuses every kind of write until it is turned off', () => {
  const run = begin();
  assert.equal(run('ANALYZE; PRAGMA query_only = ON'), '');
  for (const sql of [
    'DELETE FROM t',
    'DROP TABLE t',
    'ANALYZE',
    'VACUUM',
    'PRAGMA user_version = 1',
    'ALTER TABLE t ALTER COLUMN a TO a TEXT',
  ])
    assert.match(run(sql), /readonly database.*query_only/, sql);
  assert.equal(run('PRAGMA query_only = OFF; DELETE FROM t RETURNING a'), '1,2,3');
});

test('statements that use no lost object stay on the main thread, also with query_only', () => {
  const client = new Client();
  const setUp =
    'CREATE TABLE t (a); CREATE TABLE x (a); CREATE TEMP TABLE x (a); PRAGMA query_only = ON';
  const { session } = takeSession(client.try([setUp], { session: SQLITE_SESSION }).results);
  const budget = { steps: 10_000, ms: 10, valueBytesMax: 1000, resultBytesMax: 1000 };
  assert.equal(client.try(['SELECT * FROM t'], { session, budget }).kind, 'done');
  assert.match(JSON.stringify(client.run(['DELETE FROM t'], { session, budget })), /query_only/);
  assert.equal(client.try(['SELECT * FROM x'], { session, budget }).kind, 'unfinished');
});

test('a request that pauses and is never resumed leaves nothing to the next client', () => {
  const client = new Client();
  const statements = ['CREATE TEMP TABLE x (a)', 'PRAGMA query_only = ON', 'BEGIN'];
  const paused = client.try(statements, { session: SQLITE_SESSION, mayStayOpen: true });
  assert.equal(paused.kind, 'unfinished');
  assert.deepEqual(client.rows('PRAGMA query_only'), [[0]]);
  assert.deepEqual(client.rows('SELECT name FROM sqlite_temp_master'), []);
});

test('each PRAGMA that accepts a value keeps it, or answers with the actual one', () => {
  const run = begin();
  const names = run('PRAGMA pragma_list').split(',');
  for (const name of names.filter((one) => usePragma(one, '1').kind !== 'native'))
    for (const value of [1, 0]) {
      const atOnce = run(`PRAGMA ${name} = ${value}; PRAGMA ${name}`);
      assert.equal(run(`PRAGMA ${name}`), atOnce, name);
      const isAnswered = run(`PRAGMA ${name} = ${value}`) !== '';
      assert(isAnswered || !/^-?\d+$/.test(atOnce) || atOnce === String(value), name);
    }
});
