// Tier: long

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, beforeEach, mock, test } from 'node:test';

import { QuorliteError } from '../../src/base/pure/errors.ts';
import { HttpPort } from '../../src/sdk/remote/http-port.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { runProgram } from '../cluster/program.ts';
import { APPLIED, type Files, REFUSED } from './migration-layouts.ts';
import { LibraryCluster } from './nodes.ts';

const cluster = await LibraryCluster.start(1);
const db = cluster.node(0);
after(() => cluster[Symbol.asyncDispose]());

let warnings = '';
mock.method(process, 'emitWarning', (text: string) => (warnings += text));

beforeEach(async () => {
  for (const table of ['t', 'old', 'votes', 'quorlite_migrations'])
    await db.execute(`DROP TABLE IF EXISTS ${table}`);
  await db.batch(['CREATE TABLE t (a)', 'INSERT INTO t VALUES (1)']);
  warnings = '';
});

async function folderOf(files: Files, save = (text: string) => text): Promise<string> {
  const folder = await cluster.folder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), save(text));
  }
  return folder;
}

const asWindows = (text: string): string => `\uFEFF${text.replaceAll('\n', '\r\n')}`;

for (const [layout, files, message] of REFUSED)
  test(`migrate() refuses ${layout}, unless it is applied already`, async () => {
    for (const folder of [await folderOf(files), await folderOf(files, asWindows)])
      await assert.rejects(db.migrate(folder), { code: 'invalid-request', message });
    assert.deepEqual(await db.query`SELECT * FROM t`, [{ a: 1 }]);
    assert.deepEqual(await db.query`SELECT * FROM quorlite_migrations`, []);

    for (const [path, text] of Object.entries(files)) {
      const name = path.replace('/migration.sql', '');
      const checksum = createHash('sha256').update(text).digest('hex');
      await db.execute`INSERT INTO quorlite_migrations VALUES (${name}, ${checksum}, '')`;
    }
    assert.deepEqual(await db.migrate(await folderOf(files)), []);
    const grown = await folderOf({ ...files, '9_new.sql': 'DELETE FROM t' });
    assert.deepEqual(await db.migrate(grown), ['9_new.sql']);
  });

for (const [layout, files, warning = /^$/] of APPLIED)
  test(`migrate() applies ${layout}`, async () => {
    const folder = await folderOf(files);
    await db.migrate(folder);
    assert.deepEqual(await db.migrate(folder), []);
    assert.deepEqual(await db.query`SELECT a FROM t`, [{ a: 2 }]);
    assert.match(warnings, warning);
  });

test('migrate() only warns of other SQL in a folder that has no migration yet', async () => {
  assert.deepEqual(await db.migrate(await folderOf({ 'templates/table.sql': '' })), []);
  assert.match(warnings, /skip templates.table\.sql/);
});

test('migrate() refuses an undo script whose applied migration has left the folder', async () => {
  await db.migrate(await folderOf({ 'V1__a.sql': 'UPDATE t SET a = 2' }));
  const folder = await folderOf({ 'U1__a.sql': 'UPDATE t SET a = 1' });
  await assert.rejects(db.migrate(folder), /an undo script/);
  assert.deepEqual(await db.query`SELECT a FROM t`, [{ a: 2 }]);
});

test('migrate() follows links, and passes broken and circular ones', async () => {
  const source = await folderOf({ 'migration.sql': 'UPDATE t SET a = a + 1' });
  const folder = await folderOf({});
  symlinkSync(join(source, 'migration.sql'), join(folder, '1.sql'));
  symlinkSync(source, join(folder, '2'));
  symlinkSync('missing', join(folder, 'broken'));
  symlinkSync('.', join(folder, 'circle'));
  assert.deepEqual(await db.migrate(folder), ['1.sql', '2']);
});

test('databases.migrate() and its command refuse the undo script of an applied file', async () => {
  await db.databases.create('shop');
  const applied = { '1.sql': 'CREATE TABLE kept AS SELECT 1 AS a' };
  await db.databases.migrate(await folderOf(applied), { match: 'shop' });
  const folder = await folderOf({ ...applied, '1.rollback.sql': 'DROP TABLE kept' });
  await assert.rejects(db.databases.migrate(folder, { match: 'shop' }), /an undo script/);
  const ran = await runProgram([
    'database',
    'migrate',
    folder,
    'shop',
    '--url',
    cluster.urls.join(),
  ]);
  assert.notEqual(ran.code, 0);
  assert.match(ran.stderr, /1\.rollback\.sql: it has the name of an undo script/);
  assert.deepEqual(await db.database('shop').query`SELECT a FROM kept`, [{ a: 1 }]);
});

test('migrate() warns of orphans, unless the database has switched foreign keys off', async () => {
  await using remote = connect({ nodes: cluster.urls });
  const text = `CREATE TABLE parent (id PRIMARY KEY); INSERT INTO parent VALUES (1);
    CREATE TABLE child (id REFERENCES parent ON DELETE CASCADE); INSERT INTO child VALUES (1);
    DELETE FROM parent`;
  for (const [name, through] of Object.entries({ off: remote, local: db, remote })) {
    await db.databases.create(name);
    if (name === 'off') await db.databases.configure(name, { foreignKeys: false });
    warnings = '';
    await through.database(name).migrate(await folderOf({ [`${name}.sql`]: text }));
    assert.match(warnings, name === 'off' ? /^$/ : /a row of child refers to a missing row/);
  }
});

test('migrate() succeeds with a warning if its search for orphans times out', async (t) => {
  await using remote = connect({ nodes: cluster.urls });
  const timeout = new QuorliteError('timeout', 'Too slow');
  t.mock.method(HttpPort.prototype, 'query', () => Promise.reject(timeout));
  assert.deepEqual(await remote.migrate(await folderOf({ '1.sql': 'DELETE FROM t' })), ['1.sql']);
  assert.match(warnings, /could not be checked: Too slow/);
});
