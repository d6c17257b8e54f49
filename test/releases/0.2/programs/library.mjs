// quorlite and quorlite/libsql: a database in this process.

import assert from 'node:assert/strict';

import { open, Quorlite, QuorliteError, sql, StatementError } from 'quorlite';
import { LibsqlError, toLibsql } from 'quorlite/libsql';

const db = await open({ directory: 'data', functions: './lib/functions.mjs', timeoutMs: 60_000 });
assert.ok(db instanceof Quorlite);
await db.databases.configure('main', { changes: true });
await db.execute`CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT UNIQUE)`;
const { rowsAffected, lastInsertRowid, index } =
  await db.execute`INSERT INTO city (name) VALUES (${'Oslo'})`;
assert.deepEqual([rowsAffected, lastInsertRowid, db.index], [1, 1, index]);
assert.deepEqual(await db.query`SELECT name FROM city WHERE ${sql`id = ${1}`}`, [{ name: 'Oslo' }]);
const fresh = { level: 'none', atLeastIndex: index };
assert.deepEqual(await db.get('SELECT id FROM city WHERE id = :id', { id: 1 }, fresh), { id: 1 });
assert.deepEqual(await db.get('SELECT 1 AS n', [], { integers: 'bigint' }), { n: 1n });
const values = await db.get`SELECT ${2n ** 60n} AS n, ${Uint8Array.of(7)} AS b, ${true} AS t`;
assert.deepEqual([values.n, [...values.b], values.t], [2n ** 60n, [7], 1]);
assert.deepEqual(await db.get`SELECT slug('A B') AS s, product(3) AS p`, { s: 'a-b', p: 3 });

const error = await db.execute`INSERT INTO city (name) VALUES ('Oslo')`.catch((cause) => cause);
assert.ok(error instanceof StatementError && error instanceof QuorliteError);
assert.deepEqual([error.code, error.sqliteCode], ['sql', 'SQLITE_CONSTRAINT_UNIQUE']);
await assert.rejects(db.database('missing').get`SELECT 1`, { code: 'unknown-database' });
await assert.rejects(open({ directory: 'data' }), { code: 'locked' });

await db.batch([['INSERT INTO city (name) VALUES (?)', ['Moss']]]);
await db.transaction(async (tx) => {
  await tx.execute`INSERT INTO city (name) VALUES ('Alta')`;
  const inner = tx.transaction(async (nested) => {
    await nested.execute`DELETE FROM city`;
    throw new Error('undo');
  });
  await assert.rejects(inner, /undo/);
});
const names = async (from) =>
  Array.fromAsync(from.stream`SELECT name FROM city ORDER BY id`, ({ name }) => name);
assert.deepEqual(await names(db), ['Oslo', 'Moss', 'Alta']);

const seen = [];
for await (const { changes } of db.changes({ since: String(index), tables: ['city'] })) {
  if (seen.push(...changes.map(({ op, after }) => `${op} ${after.name}`)) === 2) break;
}
assert.deepEqual(seen, ['insert Moss', 'insert Alta']);
const stop = new AbortController();
const onChange = ({ added }) => stop.abort(added);
await db.live('SELECT * FROM city WHERE id = ?', [1], onChange, { signal: stop.signal });
assert.deepEqual(stop.signal.reason, [{ id: 1, name: 'Oslo' }]);

await db.backup('copy.db');
await db.databases.load('loaded', 'copy.db');
await db.databases.fork('loaded', 'forked');
await db.databases.rename('forked', 'renamed');
await db.databases.drop('loaded');
await assert.rejects(db.databases.create('renamed'), { code: 'name-taken' });
const databases = await db.databases.list();
assert.deepEqual(databases.map(({ name }) => name).sort(), ['main', 'renamed']);
assert.deepEqual(await names(db.database('renamed')), ['Oslo', 'Moss', 'Alta']);

const client = toLibsql(db, { intMode: 'bigint' });
const found = await client.execute({ sql: 'SELECT * FROM city WHERE id = ?', args: [1] });
assert.deepEqual([found.columns, found.rows[0][0]], [['id', 'name'], 1n]);
const transaction = await client.transaction('write');
await transaction.execute('DELETE FROM city');
await transaction.rollback();
const [counted] = await client.batch(['SELECT count(*) AS n FROM city'], 'read');
assert.equal(counted.rows[0].n, 3n);
await assert.rejects(client.execute('SELECT * FROM missing'), LibsqlError);
await db.close();
