// Tier: long

/** Tests multiple databases in one cluster, in-process and over HTTP. */
import assert from 'node:assert/strict';
import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';

import type { Quorlite } from '../../src/index.ts';
import { toLibsql } from '../../src/sdk/libsql/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { LibraryCluster } from './nodes.ts';

const CALLS: Readonly<Record<string, (db: Quorlite, folder: string) => Promise<void>>> = {
  'another database has its own content and its own index': async (db) => {
    await db.databases.create('shop');
    const shop = db.database('shop');
    await shop.execute`CREATE TABLE t AS SELECT 'shop' a`;
    await db.execute`CREATE TABLE t AS SELECT 'main' a`;
    await db.execute`INSERT INTO t VALUES ('more')`;
    assert.deepEqual(await shop.query`SELECT a FROM t`, [{ a: 'shop' }]);
    assert(shop.index > 0 && shop.index < db.index);
    await db.execute`DROP TABLE t`;
    assert.deepEqual(await shop.database('main').query`SELECT name FROM sqlite_schema`, []);
  },
  'a backup loads after ALTER COLUMN has left rows that do not fit': async (db, folder) => {
    await db.databases.create('shop');
    const shop = db.database('shop');
    await db.databases.configure('shop', { changes: true });
    const { index } =
      await shop.execute`CREATE TABLE t (a INTEGER); INSERT INTO t VALUES (NULL), (1)`;
    const alter = "ALTER TABLE t ALTER COLUMN a TO a text NOT NULL DEFAULT 'x' CHECK (a > 'a')";
    await shop.execute(alter);
    for await (const { changes } of shop.changes({ since: String(index) })) {
      const converted = { op: 'update', table: 't', before: { a: 1 }, after: { a: '1' } };
      assert.deepEqual(changes, [converted, { op: 'schema', sql: alter }]);
      break;
    }
    await shop.backup(join(folder, 'altered.db'));
    const warnings: string[] = [];
    const onWarning = (message: string) => void warnings.push(message);
    await db.databases.load('shop', join(folder, 'altered.db'), { onWarning });
    assert.match(warnings.join(), /^The column t\.a has values that do not fit/);
    await shop.execute`INSERT INTO t DEFAULT VALUES`;
    assert.deepEqual(await shop.query`SELECT a FROM t`, [{ a: null }, { a: '1' }, { a: 'x' }]);
  },
  'a stream has no rows of an ALTER COLUMN that failed halfway': async (db) => {
    await db.databases.create('shop', { changes: true });
    const shop = db.database('shop');
    const { index } = await shop.execute`CREATE TABLE t (a TEXT UNIQUE);
      INSERT INTO t VALUES ('1'), ('5'), ('05')`;
    const alter = 'ALTER TABLE t ALTER COLUMN a TO a INTEGER UNIQUE';
    await assert.rejects(shop.execute(alter), /UNIQUE/);
    await shop.transaction(async (tx) => {
      await assert.rejects(tx.execute(alter), /UNIQUE/);
      await tx.execute`DELETE FROM t WHERE a = '1'`;
    });
    for await (const { changes } of shop.changes({ since: String(index) })) {
      assert.deepEqual(
        changes.map(({ op }) => op),
        ['delete'],
      );
      break;
    }
  },
  'transactions, streams, batches and backups use the selected database': async (db, folder) => {
    await db.databases.create('shop');
    const shop = db.database('shop');
    await shop.batch(['CREATE TABLE t (a)', 'INSERT INTO t VALUES (1)']);
    await shop.transaction(async (tx) => {
      await tx.execute`INSERT INTO t VALUES (2)`;
      assert.deepEqual(await tx.query`SELECT a FROM t`, [{ a: 1 }, { a: 2 }]);
    });
    await assert.rejects(
      shop.transaction(async (tx) => {
        await tx.execute`DELETE FROM t`;
        throw new Error('enough');
      }),
      /enough/,
    );
    const streamed: unknown[] = [];
    for await (const row of shop.stream`SELECT a FROM t`) streamed.push(row);
    assert.deepEqual(streamed, [{ a: 1 }, { a: 2 }]);
    const { rows } = await toLibsql(shop).execute('SELECT sum(a) FROM t');
    assert.equal(rows[0]?.[0], 3);
    await shop.backup(join(folder, 'shop.sql'), { format: 'sql' });
    assert.match(await readFile(join(folder, 'shop.sql'), 'utf8'), /CREATE TABLE t \(a\)/);
  },
  'closing a secondary handle keeps the client open': async (db) => {
    await db.databases.create('shop');
    const shop = db.database('shop');
    await shop.close();
    toLibsql(shop).close();
    assert.deepEqual(await db.query`SELECT 1 a`, [{ a: 1 }]);
    assert.deepEqual(await shop.query`SELECT 1 a`, [{ a: 1 }]);
  },
  'databases can be created, renamed and dropped': async (db) => {
    await db.databases.create('old');
    await db.database('old').execute`CREATE TABLE t AS SELECT 7 a`;
    await db.databases.rename('old', 'new');
    await db.databases.fork('new', 'copy');
    await db.database('copy').execute`INSERT INTO t VALUES (8)`;
    assert.deepEqual(await db.database('new').query`SELECT a FROM t`, [{ a: 7 }]);
    assert.deepEqual(await db.database('copy').query`SELECT a FROM t`, [{ a: 7 }, { a: 8 }]);
    await db.databases.drop('new');
    const names = (await db.databases.list()).map(({ name }) => name);
    assert.deepEqual(names, ['copy', 'main']);
    const message = 'there is no database "new"; existing databases: copy, main';
    const unknown = { code: 'unknown-database', message };
    await assert.rejects(db.database('new').query`SELECT 1`, unknown);
    await assert.rejects(db.databases.drop('new'), unknown);
    await assert.rejects(db.databases.create('copy'), { code: 'name-taken' });
    await assert.rejects(db.databases.rename('copy', 'a/b'), { code: 'invalid-request' });
    await assert.rejects(db.databases.create('..'), { message: /a name has 1 to 64 characters/ });
  },
  'settings apply to one database, and its copies inherit them': async (db) => {
    await db.databases.create('small');
    await db.databases.configure('small', { maxBytes: 65_536, vacuumIntervalMs: 60_000 });
    await db.databases.configure('small', { vacuumIntervalMs: 0 });
    await db.databases.fork('small', 'copy');
    await db.databases.rename('copy', 'renamed');
    const full = { message: /database has reached its size limit/ };
    for (const name of ['small', 'renamed']) {
      const small = db.database(name);
      await small.execute`CREATE TABLE t (a)`;
      await assert.rejects(small.execute`INSERT INTO t VALUES (zeroblob(100000))`, full);
    }
    await db.execute`CREATE TABLE large AS SELECT zeroblob(100000)`;
    await db.execute`DROP TABLE large`;
    const settings = (await db.databases.list()).map((database) => database.settings.maxBytes);
    assert.deepEqual(settings, [0, 65_536, 65_536]);
    const wrong = {
      code: 'invalid-request',
      message: /maxBytes must be 0 or an integer from 65536/,
    };
    await assert.rejects(db.databases.configure('small', { maxBytes: 1 }), wrong);
    await assert.rejects(db.databases.configure('none', {}), { code: 'unknown-database' });
  },
  'a SQLite file is loaded from its path or its bytes': async (db, folder) => {
    await db.execute`CREATE TABLE t AS SELECT 7 a`;
    const file = join(folder, 'saved.db');
    await db.backup(file);
    await db.execute`DROP TABLE t`;
    await db.databases.load('loaded', file);
    assert.deepEqual(await db.database('loaded').query`SELECT a FROM t`, [{ a: 7 }]);
    await db.database('loaded').execute`INSERT INTO t VALUES (8)`;
    await db.databases.load('loaded', createReadStream(file));
    assert.deepEqual(await db.database('loaded').query`SELECT a FROM t`, [{ a: 7 }]);
  },
  'loading a file ignores the statement limits, but respects the database size limit': async (
    db,
    folder,
  ) => {
    await db.execute`CREATE TABLE large AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
      WHERE i < 200000) SELECT i, i + 1 FROM n`;
    const file = join(folder, 'saved.db');
    await db.backup(file);
    await db.execute`DROP TABLE large`;
    await db.databases.create('small');
    await db.databases.configure('small', { statementTimeoutMs: 10 });
    await db.databases.load('small', file);
    await db.databases.configure('small', { maxBytes: 100_000, statementTimeoutMs: 0 });
    const error = { code: 'too-large', message: /exceeds the limit of 100000 bytes/ };
    await assert.rejects(db.databases.load('small', file), error);
    assert.equal((await db.database('small').get`SELECT max(rowid) m FROM large`)?.['m'], 200_000);
  },
  'a backup that cannot be written is aborted': async (db, folder) => {
    for (let count = 0; count < 12; count++)
      await assert.rejects(db.backup(join(folder, 'missing', 'saved.db')), /ENOENT/);
    await db.backup(join(folder, 'saved.db'));
  },
  'a failed load changes nothing': async (db, folder) => {
    const missing = { code: 'disk', message: /^Cannot read the data to load: ENOENT/ };
    await assert.rejects(db.databases.load('main', join(folder, 'missing.db')), missing);
    const broken = async function* (): AsyncGenerator<Uint8Array> {
      yield Buffer.from('SELECT 1;'.repeat(10_000));
      throw new Error('the source broke off');
    };
    const reason = { code: 'disk', message: /: the source broke off$/ };
    await assert.rejects(db.databases.load('other', broken()), reason);
    const long = async function* (): AsyncGenerator<Uint8Array> {
      for (let count = 0; count < 100; count++) yield new Uint8Array(100_000);
    };
    const refused = { code: 'invalid-request', message: /it is not a SQLite database/ };
    await assert.rejects(db.databases.load('other', long()), refused);
    assert.equal((await db.databases.list()).length, 1);
  },
};

test('the library and the remote client support multiple databases', async (t) => {
  await using cluster = await LibraryCluster.start(1);
  await using remote = connect({ nodes: cluster.urls });
  for (const [where, db] of Object.entries({ library: cluster.node(0), client: remote }))
    for (const [name, call] of Object.entries(CALLS))
      await t.test(`${name} (${where})`, async () => {
        await call(db, await cluster.folder());
        for (const { name: made } of await db.databases.list())
          if (made !== 'main') await db.databases.drop(made);
      });
});

test('connect() can select a database, and closing it closes all connections', async () => {
  await using cluster = await LibraryCluster.start(1);
  await cluster.node(0).databases.create('shop');
  const shop = connect({ nodes: cluster.urls, database: 'shop' });
  await shop.execute`CREATE TABLE t AS SELECT 7 a`;
  assert.deepEqual(await cluster.node(0).database('shop').query`SELECT a FROM t`, [{ a: 7 }]);
  const main = shop.database('main');
  await shop.close();
  await assert.rejects(main.query`SELECT 1`, { code: 'stopping' });
});
