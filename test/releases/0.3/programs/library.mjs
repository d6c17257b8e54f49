// quorlite and quorlite/libsql: migrations, locks, vectors, functions, history and the archive.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

import { list, open } from 'quorlite';
import { LibsqlBatchError, toLibsql } from 'quorlite/libsql';

import { eventually } from './lib/common.mjs';

mkdirSync('archive');
const archive = pathToFileURL(resolve('archive')).href;
const common = { archiveKey: 'k'.repeat(32), timeoutMs: 60_000 };
const db = await open({
  ...common,
  directory: 'data',
  archive,
  archiveRetentionMs: 86_400_000,
  historyBytesMax: 2 ** 30,
  memoryBytes: 2 ** 31,
  foreignKeys: true,
});

mkdirSync('migrations');
writeFileSync(
  'migrations/1_note.sql',
  `CREATE TABLE note (id INTEGER PRIMARY KEY, text TEXT, meaning F32_BLOB(3), parent REFERENCES note);
   CREATE INDEX by_meaning ON note (libsql_vector_idx(meaning, 'metric=l2'));`,
);
assert.deepEqual(await db.migrate('migrations'), ['1_note.sql']);
assert.deepEqual(await db.withLock('job', () => db.migrate('migrations'), { leaseMs: 60_000 }), []);
await assert.rejects(db.execute`INSERT INTO note (parent) VALUES (9)`, /FOREIGN KEY/);

const { index } = await db.execute`INSERT INTO note (text, meaning) VALUES
  ('pasta', vector('[9,1,0]')), ('train', vector('[0,8,3]')), ('pizza', vector('[8,0,2]'))`;
const question = new Uint8Array(Float32Array.of(9, 0, 0).buffer);
assert.deepEqual(await db.query`SELECT id FROM vector_top_k('by_meaning', ${question}, 2)`, [
  { id: 1 },
  { id: 3 },
]);
assert.deepEqual(
  await db.get`SELECT vector_distance_l2('[0,3]', '[4,0]') AS l2, soundex('Robert') AS sound,
    vec_distance_l1('[0,3]', '[4,0]') AS l1, 'Oslo' REGEXP '(?i)^o' AS matches,
    length(uuid4() || uuid7()) AS length, (SELECT sum(value) FROM generate_series(1, 4)) AS sum`,
  { l2: 5, sound: 'R163', l1: 7, matches: 1, length: 72, sum: 10 },
);
const count = async (from) =>
  (await from.get`SELECT count(*) AS n FROM note WHERE id IN (${list([1, 2, 3])})`).n;

await setTimeout(5);
const before = new Date().toISOString();
await setTimeout(5);
const mistake = await db.execute`DELETE FROM note`;
const [newest] = await db.databases.history('main', { limit: 1, at: mistake.index });
assert.equal(newest.index, mistake.index);
const changes = await db.databases.history('main', { schema: true });
assert.match(changes.flatMap(({ schema }) => schema).join(), /by_meaning/);
await db.databases.fork('main', 'before', { at: before });
assert.equal(await count(db.database('before')), 3);
const restored = await db.databases.restore('main', { at: index });
assert.deepEqual([restored.index, await count(db)], [index, 3]);
await db.databases.restore('main', { at: restored.undo });
assert.equal(await count(db), 0);
await db.databases.drop('before');
assert.equal((await db.databases.dropped())[0].name, 'before');
await db.databases.restore('before');
assert.equal(await count(db.database('before')), 3);

let attempts = 0;
await eventually(async () => {
  const copy = await open({ ...common, directory: `copy-${++attempts}`, restoreFrom: archive });
  try {
    assert.deepEqual([await count(copy), await count(copy.database('before'))], [0, 3]);
  } finally {
    await copy.close();
  }
});
await db.close();

const client = toLibsql(await open({ directory: ':memory:', timeoutMs: 60_000 }));
await client.execute('CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT, near REFERENCES city)');
await client.execute('ALTER TABLE city ALTER COLUMN name TO name TEXT NOT NULL');
const error = await client.batch(['SELECT 1', 'INSERT INTO city (id) VALUES (1)']).catch((e) => e);
assert.ok(error instanceof LibsqlBatchError);
assert.deepEqual([error.statementIndex, error.rawCode], [1, 1299]);
const orphan = "INSERT INTO city VALUES (7, 'Oslo', 99)";
await assert.rejects(client.execute(orphan), /FOREIGN KEY/);
await client.execute('PRAGMA foreign_keys = OFF');
await client.execute(orphan);
assert.equal((await client.execute('SELECT last_insert_rowid()')).rows[0][0], 7);
client.close();
