import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { DEFAULTS } from './options.ts';
import { Quorlite } from './quorlite.ts';
import { sql } from './sql.ts';
import { SqlitePort } from './sqlite-port.suite.ts';
import { StatementError } from './statement-error.ts';

async function open(): Promise<{ db: Quorlite; port: SqlitePort }> {
  const port = new SqlitePort();
  const db = new Quorlite(port, DEFAULTS);
  await db.execute('CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT UNIQUE)');
  return { db, port };
}

test('a statement can be a tagged template, an Sql object, or SQL with parameters', async () => {
  const { db } = await open();
  await db.execute`INSERT INTO city (name) VALUES (${'Oslo'})`;
  await db.execute(sql`INSERT INTO city (name) VALUES (${'Bergen'})`);
  await db.execute('INSERT INTO city (name) VALUES (?)', ['Narvik']);
  await db.execute('INSERT INTO city (name) VALUES (:name)', { name: 'Molde' });
  const names = (await db.query<{ name: string }>`SELECT name FROM city`).map(({ name }) => name);
  assert.deepEqual(names, ['Oslo', 'Bergen', 'Narvik', 'Molde']);
  const byId = 'SELECT * FROM city WHERE id = ?';
  assert.deepEqual(await db.get(byId, [2]), { id: 2, name: 'Bergen' });
  assert.equal(await db.get(byId, [9]), undefined);
});

test('execute() reports its changes and returns the rows of RETURNING', async () => {
  const { db } = await open();
  const result = await db.execute<{ id: number }>`
    INSERT INTO city (name) VALUES ('a'), ('b') RETURNING id`;
  assert.deepEqual(result, {
    rows: [{ id: 1 }, { id: 2 }],
    rowsAffected: 2,
    lastInsertRowid: 2,
    index: 2,
  });
  assert.equal(db.index, 2);
});

test('a failed statement rejects with its SQLite error code', async () => {
  const { db } = await open();
  await assert.rejects(db.query`SELECT * FROM nowhere`, (error) => {
    assert(error instanceof StatementError);
    assert.match(error.message, /no such table: nowhere/);
    assert.deepEqual([error.code, error.sqliteCode, error.statement], ['sql', 'SQLITE_ERROR', 0]);
    return true;
  });
});

test('batch() is atomic and reports which statement failed', async () => {
  const { db } = await open();
  const insert = 'INSERT INTO city (name) VALUES (?)';
  const results = await db.batch([
    [insert, ['a']],
    sql`SELECT ${1} AS one`,
    "DELETE FROM city WHERE name = 'z'",
  ]);
  assert.deepEqual(
    results.map(({ rows }) => rows),
    [[], [{ one: 1 }], []],
  );
  const failing = db.batch([[insert, ['b']], [insert, ['a']], 'SELECT 1']);
  await assert.rejects(failing, { code: 'sql', statement: 1 });
  assert.deepEqual(await db.query`SELECT name FROM city`, [{ name: 'a' }]);
});

test('call options override the database defaults', async () => {
  const { db, port } = await open();
  await db.query('SELECT 1');
  assert.equal(port.last?.level, 'weak');
  await db.query('SELECT 1', [], { level: 'none', atLeastIndex: 7, timeoutMs: 5 });
  const { level, atLeastIndex, timeoutMs, maxStalenessMs } = port.last ?? {};
  assert.deepEqual([level, atLeastIndex, timeoutMs, maxStalenessMs], ['none', 7, 5, 0]);
});

test('aborting stops the wait, and an already aborted call is not sent', async () => {
  const { db, port } = await open();
  const abort = new AbortController();
  const { promise: gate, resolve } = Promise.withResolvers<void>();
  port.gate = gate;
  const waiting = db.query('SELECT 1', [], { signal: abort.signal });
  abort.abort(new Error('enough'));
  await assert.rejects(waiting, /enough/);
  resolve();
  const asked = port.requests.length;
  await assert.rejects(db.execute('SELECT 1', [], { signal: abort.signal }), /enough/);
  assert.equal(port.requests.length, asked);
});

test('close() ends live queries, including those on other database handles', async () => {
  const { db } = await open();
  const running = [db, db.database('shop')].map((each) => each.live('SELECT 1', [], () => {}));
  await db.close();
  assert.deepEqual(await Promise.all(running), [undefined, undefined]);
});

test('changes() does not retry after close()', async (t) => {
  const { db, port } = await open();
  const errors = [new QuorliteError('stopping', 'closed')];
  t.mock.method(port, 'changes', () => Promise.reject(errors.pop() ?? new Error('retried')));
  const ended = assert.rejects(db.changes().next(), { code: 'stopping' });
  await db.close();
  await ended;
});
