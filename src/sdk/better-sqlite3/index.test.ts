import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';

import Database, { SqliteError } from './index.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorlite-'));
after(() => rmSync(folder, { recursive: true }));

test('require() gives the constructor, which works without new, subclassed and proxied', () => {
  const required = createRequire(import.meta.url)('./index.ts');
  assert.equal(required, Database);
  assert.equal(required.default, Database);
  assert.equal(required.SqliteError, SqliteError);
  class Shop extends Database {
    readonly one = this.prepare('SELECT 1').pluck();
  }
  assert.equal(new Shop(':memory:', { nativeBinding: 'nowhere.node' }).one.get(), 1);
  assert.ok(Database() instanceof Database);
  assert.equal(new Proxy(Database(), {}).pragma('foreign_keys', { simple: true }), 1);
  assert.ok(new required.SqliteError('text', 'SQLITE_BUSY') instanceof SqliteError);
});

test('statements give rows in each mode, and errors with their extended code', () => {
  const db = new Database().exec('CREATE TABLE t(id INTEGER PRIMARY KEY, b UNIQUE)');
  const insert = db.prepare('INSERT INTO t(b) VALUES (@b)');
  assert.deepEqual(insert.run({ b: Buffer.of(1) }), { changes: 1, lastInsertRowid: 1 });
  assert.throws(() => insert.run({ b: Buffer.of(1) }), {
    name: 'SqliteError',
    code: 'SQLITE_CONSTRAINT_UNIQUE',
  });
  const select = db.prepare<[number], { b: Buffer }>('SELECT *, ? AS n FROM t');
  assert.deepEqual(select.get(2), { id: 1, b: Buffer.of(1), n: 2 });
  assert.equal(select.get(2)?.b.buffer.byteLength, 1);
  assert.deepEqual(select.expand().all(2), [{ t: { id: 1, b: Buffer.of(1) }, $: { n: 2 } }]);
  assert.deepEqual([...select.raw().safeIntegers().iterate(2)], [[1n, Buffer.of(1), 2]]);
  db.exec('ALTER TABLE t RENAME COLUMN b TO c');
  assert.deepEqual(select.raw(false).get(2), { id: 1n, c: Buffer.of(1), n: 2 });
});

test('a transaction inside another rolls back alone, and the logger sees both', () => {
  const logged: unknown[] = [];
  const db = new Database('', { verbose: (sql) => logged.push(sql) }).exec('CREATE TABLE t(a)');
  const add = db.transaction((text: string) => {
    db.prepare('INSERT INTO t VALUES (?)').run(text);
    if (text.length > 32) throw new Error('too long');
  });
  db.transaction(() => {
    add('kept');
    assert.throws(() => add('x'.repeat(40)), /too long/);
  }).immediate();
  assert.ok(logged.includes(`INSERT INTO t VALUES ('${'x'.repeat(32)}'/*+8 bytes*/)`));
  assert.deepEqual([logged[1], logged.at(-1)], ['BEGIN IMMEDIATE', 'COMMIT']);
  assert.deepEqual(db.prepare('SELECT a FROM t').all(), [{ a: 'kept' }]);
});

test('a transaction may return a promise only where the installed version allows that', () => {
  const installed = join(folder, 'node_modules/better-sqlite3');
  mkdirSync(installed, { recursive: true });
  const entry = JSON.stringify(join(import.meta.dirname, 'index.ts'));
  writeFileSync(join(folder, 'main.cjs'), `require(${entry})().transaction(async () => {})()`);
  const statuses = ['9.6.0', '11.9.1', '11.10.0', '13.0.3'].map((version) => {
    const manifest = JSON.stringify({ name: 'better-sqlite3', version });
    writeFileSync(join(installed, 'package.json'), manifest);
    return spawnSync(process.execPath, [join(folder, 'main.cjs')]).status;
  });
  assert.deepEqual(statuses, [0, 0, 1, 1]);
});

test('table() passes arguments to a generator, and its exception to the caller', () => {
  const db = new Database().table('upto', {
    columns: ['n'],
    *rows(last: number) {
      if (last < 0) throw new RangeError('negative');
      for (let n = 1; n <= last; n++) yield { n };
    },
  });
  const pairs = db.prepare('SELECT a.n, b.n FROM upto(a.n) AS b, upto(?) AS a').raw();
  assert.equal(pairs.all(2).join(' '), '1,1 2,1 2,2');
  assert.throws(() => pairs.all(-1), RangeError);
});

test('backup() includes the writes made while it runs, as serialize() does', async () => {
  const db = new Database().exec('CREATE TABLE t AS SELECT zeroblob(50000) AS a');
  const path = join(folder, 'copy.db');
  let steps = 0;
  const progress = (): number => {
    if (++steps === 2) db.exec('INSERT INTO t VALUES (1)');
    return 5;
  };
  assert.equal((await db.backup(path, { progress })).remainingPages, 0);
  using copy = new DatabaseSync(path);
  assert.equal(copy.prepare('SELECT count(*) AS n FROM t').get()?.['n'], 2);
  assert.equal(new Database(db.serialize()).prepare('SELECT count(*) FROM t').pluck().get(), 2);
});

test('a backup that fails leaves an old file as it was, and no new one', async () => {
  const db = new Database().exec('CREATE TABLE t(a)');
  const [old, fresh] = [join(folder, 'old.db'), join(folder, 'fresh.db')];
  await db.backup(old);
  const before = readFileSync(old);
  db.exec('BEGIN; INSERT INTO t VALUES (zeroblob(50000))');
  await assert.rejects(db.backup(fresh), { code: 'SQLITE_BUSY' });
  db.exec('COMMIT');
  let steps = 0;
  const progress = (): number => {
    if (++steps === 2) db.close();
    return 5;
  };
  await assert.rejects(db.backup(old, { progress }), /not open/);
  assert.deepEqual([existsSync(fresh), readFileSync(old)], [false, before]);
});

test('loadExtension() says why it cannot work', () => {
  assert.throws(() => new Database().loadExtension('vec0'), /vec0.*cannot load C extensions/);
});
