import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import type { Connection } from '../wasm/connection.ts';
import { MemoryFiles } from '../wasm/memory-files.ts';
import type { Sqlite } from '../wasm/sqlite.ts';
import { PAGE_BYTES } from './base-file.ts';
import { ask, makeSqlite } from './connect.suite.ts';
import { DetachedWriter } from './detached-writer.ts';
import { PageReader } from './page-reader.ts';
import { DETACHED_SETTINGS, READER_SETTINGS, WRITER_SETTINGS } from './settings.ts';
import { TestFile, checkpoint } from './test-file.suite.ts';
import { PageVersions } from './versions.ts';

const root = mkdtempSync(join(tmpdir(), 'quorlite-writer-'));
after(() => rmSync(root, { recursive: true }));

/** A leader and a follower. */
class Pair {
  readonly path: string = mkdtempSync(join(root, '/'));
  readonly files: readonly TestFile[];
  readonly leader: PageVersions;
  readonly follower: PageVersions;
  readonly sqlite: Sqlite;
  writer: Connection;
  version = 0;

  constructor({ memoryPages = 2000 } = {}) {
    this.files = ['leader', 'follower'].map((name) => TestFile.create(join(this.path, name)));
    const [leader, follower] = this.files.map(
      (base) =>
        new PageVersions({
          base,
          committed: 0,
          spillPath: `${base.share.path}-spill`,
          memoryBytes: memoryPages * PAGE_BYTES,
          spillBytesMax: 2 ** 30,
        }),
    );
    assert.ok(leader !== undefined && follower !== undefined);
    this.leader = leader;
    this.follower = follower;
    this.sqlite = makeSqlite({ open: (heap) => leader.openWriter(heap) });
    this.writer = this.open();
  }

  open(): Connection {
    this.writer = this.sqlite.open('main.db', { readOnly: false });
    this.writer.exec(WRITER_SETTINGS.text);
    return this.writer;
  }

  /**
   * Commits the pending changes on the leader and the follower. Returns the size of the encoded
   * changes in bytes.
   */
  commit(): number {
    const body = this.leader.finish();
    if (body.length === 0) return 0;
    this.leader.finished(++this.version);
    this.follower.apply(this.version, body);
    this.leader.commit(this.version);
    this.follower.commit(this.version);
    return body.length;
  }

  /** Opens a read-only connection to the follower's database. */
  reader(): Connection {
    const { follower, files } = this;
    const file = files[1];
    assert.ok(file !== undefined);
    const reader = new PageReader(follower.share, follower.readers.add(), file);
    const sqlite = makeSqlite({ open: (heap) => reader.open(heap) });
    const connection = sqlite.open('main.db', { readOnly: true });
    connection.exec(READER_SETTINGS.text);
    return connection;
  }

  checkSame(): void {
    const { leader, follower } = this;
    assert.equal(leader.pageCount, follower.pageCount);
    const [left, right] = [Buffer.alloc(PAGE_BYTES), Buffer.alloc(PAGE_BYTES)];
    for (let page = 1; page <= leader.pageCount; page++) {
      leader.readPage(page, leader.committed, left, 0);
      follower.readPage(page, follower.committed, right, 0);
      assert.ok(left.equals(right), `page ${page}`);
    }
  }
}

const MANY = 'WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 2000)';

test('finish() returns one small log entry body for the changes of many transactions', () => {
  const pair = new Pair();
  pair.writer.exec('CREATE TABLE t (a INTEGER PRIMARY KEY, b)');
  pair.commit();
  const reader = pair.reader();
  for (let i = 0; i < 64; i++) pair.writer.exec(`INSERT INTO t (b) VALUES ('fiona')`);
  const length = pair.commit();
  assert.ok(length < 64 * 13, `${length} bytes`);
  assert.equal(ask(reader, 'SELECT count(*), sum(a) FROM t'), '64 2080');
  // The following transactions change nothing.
  pair.writer.exec(`BEGIN; DELETE FROM t; ROLLBACK; UPDATE t SET b = 'fiona' WHERE a = 7`);
  assert.equal(pair.commit(), 0);
});

test('WriterFile works with VACUUM and auto_vacuum', () => {
  const pair = new Pair();
  pair.writer.exec(`PRAGMA auto_vacuum = FULL; CREATE TABLE t (a, b); ${MANY}
    INSERT INTO t SELECT x, hex(randomblob(50)) FROM c`);
  pair.commit();
  const reader = pair.reader();
  const before = pair.leader.pageCount;
  assert.equal(ask(reader, 'PRAGMA integrity_check'), 'ok');
  pair.writer.exec('DELETE FROM t WHERE a > 1000');
  pair.commit();
  assert.ok(pair.leader.pageCount < before);
  pair.writer.exec('PRAGMA auto_vacuum = NONE; VACUUM; DELETE FROM t; VACUUM');
  pair.commit();
  assert.ok(pair.leader.pageCount < 10);
  pair.checkSame();
  assert.equal(ask(reader, 'PRAGMA integrity_check'), 'ok');
});

test('finish() zero-fills pages that SQLite allocated but never wrote', () => {
  const pair = new Pair();
  pair.writer.exec(`CREATE TABLE t (a INTEGER PRIMARY KEY, b); BEGIN;
    INSERT INTO t VALUES (1, randomblob(200000)); INSERT INTO t VALUES (2, randomblob(200000));
    DELETE FROM t WHERE a = 1; COMMIT`);
  pair.commit();
  const { leader, files } = pair;
  const reader = new PageReader(leader.share, leader.readers.add(), files[0] as TestFile);
  reader.begin();
  const bytes = Buffer.alloc(PAGE_BYTES);
  let zeros = 0;
  // Count the pages that consist only of zeros.
  for (let page = 1; page <= reader.pageCount; page++) {
    reader.read((page - 1) * PAGE_BYTES, PAGE_BYTES, bytes, 0);
    if (bytes.every((byte) => byte === 0)) zeros++;
  }
  assert.ok(zeros > 40, `${zeros} pages`);
  pair.checkSame();
});

test('WriterFile rejects changes to settings that the page versions rely on', () => {
  const pair = new Pair();
  pair.writer.exec('CREATE TABLE t (a)');
  pair.commit();
  const refused = {
    journal_mode: 'WAL',
    locking_mode: 'NORMAL',
    page_size: '1024',
    synchronous: 'FULL',
    temp_store: 'DEFAULT',
    cache_spill: 'OFF',
  };
  for (const [name, value] of Object.entries(refused)) {
    const fixed = { message: new RegExp(`PRAGMA ${name} cannot be changed`) };
    assert.throws(() => pair.writer.exec(`PRAGMA ${name.toUpperCase()} = ${value}`), fixed);
    assert.doesNotThrow(() => pair.writer.exec(`PRAGMA ${name}`));
  }
  assert.equal(ask(pair.writer, 'PRAGMA journal_mode = Memory'), 'memory');
  assert.throws(() => pair.reader().exec('PRAGMA locking_mode = EXCLUSIVE'), /cannot be changed/);
});

test('WriterFile fails when the database was changed outside its connection', () => {
  const pair = new Pair();
  pair.writer.exec('CREATE TABLE t (a)');
  pair.commit();
  pair.writer.exec('INSERT INTO t VALUES (1)');
  pair.leader.dropAfter(pair.version);
  assert.throws(() => pair.writer.exec('INSERT INTO t VALUES (2)'), /disk I\/O error/);
  pair.writer.close();
  pair.leader.discard();
  assert.equal(ask(pair.open(), 'SELECT count(*) FROM t'), '0');
});

test('ReaderFile makes SQLite drop its cache exactly when the version has changed', () => {
  const pair = new Pair();
  pair.writer.exec(`CREATE TABLE t (a); INSERT INTO t VALUES (1)`);
  pair.commit();
  const { follower } = pair;
  const reader = new PageReader(follower.share, follower.readers.add(), pair.files[1] as TestFile);
  let reads = 0;
  const sqlite = makeSqlite({
    open: (heap) => {
      const file = reader.open(heap);
      const read = file.read.bind(file);
      file.read = (to, length, offset) => {
        reads++;
        return read(to, length, offset);
      };
      return file;
    },
  });
  const connection = sqlite.open('main.db', { readOnly: true });
  assert.equal(ask(connection, 'SELECT a FROM t'), '1');
  reads = 0;
  assert.equal(ask(connection, 'SELECT a FROM t'), '1');
  // The pages were cached, so SQLite read only the change counter in the file header.
  assert.equal(reads, 1);
  pair.writer.exec('UPDATE t SET a = 2');
  pair.commit();
  assert.equal(ask(connection, 'SELECT a FROM t'), '2');
});

test('DetachedWriter splits a transaction larger than its memory into several log entries', () => {
  const pair = new Pair({ memoryPages: 300 });
  pair.writer.exec(`CREATE TABLE t (a INTEGER PRIMARY KEY, b); ${MANY}
    INSERT INTO t SELECT x, printf('%0*d', 3000, x) FROM c WHERE x <= 800`);
  pair.commit();
  for (const [i, versions] of [pair.leader, pair.follower].entries()) {
    checkpoint(versions, pair.files[i] as TestFile);
  }
  // Write a change without committing its log entry. The large transaction below builds on it.
  pair.writer.exec(`UPDATE t SET b = b || 'x' WHERE a = 7`);
  const body = pair.leader.finish();
  pair.leader.finished(++pair.version);
  pair.follower.apply(pair.version, body);
  pair.writer.close();

  const pin = pair.leader.pinNewest();
  const number = pair.leader.readers.add();
  const reader = new PageReader(pair.leader.share, number, pair.files[0] as TestFile);
  reader.begin(pin);
  const spillPath = join(pair.path, 'detached');
  const memory = new SharedArrayBuffer(100 * PAGE_BYTES);
  const writer = new DetachedWriter({ reader, spillPath, memory });
  writer.begin();
  const files = new MemoryFiles();
  const sqlite = makeSqlite({
    open: (heap) => writer.open(heap),
    openOther: (heap, name) => files.open(name, heap),
  });
  const connection = sqlite.open('main.db', { readOnly: false });
  connection.exec(`${DETACHED_SETTINGS.text} PRAGMA cache_size = 50; BEGIN;
    UPDATE t SET b = b || 'y'; SAVEPOINT s; DELETE FROM t; ROLLBACK TO s;
    CREATE INDEX i ON t (b); COMMIT`);
  let parts = 0;
  for (const part of writer.bodies(2 ** 20)) {
    assert.ok(part.length < 2 ** 20 + 2 * PAGE_BYTES);
    pair.leader.apply(++pair.version, part);
    pair.follower.apply(pair.version, part);
    parts++;
  }
  assert.ok(parts > 2);
  connection.close();
  writer.end();
  reader.end();
  pin.release();
  pair.leader.commit(pair.version);
  pair.follower.commit(pair.version);
  pair.checkSame();
  const question = `SELECT count(*), sum(length(b)), sum(b LIKE '%xy') FROM t`;
  assert.equal(ask(pair.reader(), question), `800 ${800 * 3001 + 1} 1`);
  assert.equal(ask(pair.open(), 'PRAGMA integrity_check'), 'ok');
});
