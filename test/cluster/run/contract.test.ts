// Tier: long

/** What applications expect of SQLite's locks, PRAGMAs, URIs and backups. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { after, before, test } from 'node:test';

import { Machines } from './machines.ts';

let machines: Machines;
let client: ReturnType<Machines['client']>;

before(async () => {
  machines = await Machines.make(1);
  machines.start(0, ['--exclude', 'local/**']);
  client = machines.client();
  await machines.active();
  await call(({ state, require }) => {
    state.open = (...given) => new (require('node:sqlite').DatabaseSync)(...given);
    state.value = (db, sql) => Object.values(db.prepare(sql).get())[0];
    state.codeOf = (db, sql) => {
      try {
        db.exec(sql);
        return 'ok';
      } catch (error) {
        return error.errcode ?? error.code;
      }
    };
    state.inChild = (code) => {
      const script = `const Database = require('better-sqlite3'); (${code})(Database)`;
      return String(require('node:child_process').execFileSync(process.execPath, ['-e', script]));
    };
  });
});

after(async () => {
  await client[Symbol.asyncDispose]();
  await machines[Symbol.asyncDispose]();
});

function call(code) {
  return machines.call(0, code);
}

function valueInFile(name: string, sql: string): unknown {
  using file = new DatabaseSync(machines.path(0, name));
  return Object.values(file.prepare(sql).get())[0];
}

test('a write after a read waits for no writer, and learns that its snapshot is old', async () => {
  const codes = await call(({ Database, state: { codeOf } }) => {
    // With this timeout, a wait would outlast the test.
    const [a, b] = [0, 1].map(() => new Database('locks.db', { timeout: 3_600_000 }));
    a.exec('CREATE TABLE t(n); BEGIN; SELECT * FROM t');
    b.exec('BEGIN; INSERT INTO t VALUES (1)');
    const insert = 'INSERT INTO t VALUES (2)';
    return [codeOf(a, insert), codeOf(b, 'COMMIT'), codeOf(a, insert), codeOf(a, `END; ${insert}`)];
  });
  assert.deepEqual(codes, ['SQLITE_BUSY', 'ok', 'SQLITE_BUSY_SNAPSHOT', 'ok']);
});

test('busy_timeout holds for a file that is attached to memory', async () => {
  const code = await call(({ Database, state: { codeOf } }) => {
    const holder = new Database('held.db').exec('CREATE TABLE t(n); BEGIN IMMEDIATE');
    const db = new Database(':memory:', { timeout: 3_600_000 });
    db.exec("ATTACH 'held.db' AS held; PRAGMA busy_timeout = 20");
    return [codeOf(db, 'INSERT INTO t VALUES (1)'), codeOf(holder, 'ROLLBACK')];
  });
  assert.deepEqual(code, ['SQLITE_BUSY', 'ok']);
});

test('another process sees that WAL mode was set', async () => {
  const printed = await call(({ state: { open, inChild } }) => {
    open('mode.db').exec('PRAGMA journal_mode = WAL');
    return inChild((Database) => {
      process.stdout.write(new Database('mode.db').pragma('journal_mode', { simple: true }));
    });
  });
  assert.equal(printed, 'wal');
});

test('auto_vacuum takes effect in a new database, also in an attached one', async () => {
  await call(({ state: { open } }) => {
    const db = open('shrinks.db');
    db.exec("ATTACH 'shrinks-too.db' AS other");
    for (const schema of ['main', 'other'])
      db.exec(`PRAGMA ${schema}.auto_vacuum = FULL; CREATE TABLE ${schema}.t(a);
        INSERT INTO ${schema}.t VALUES (zeroblob(4e6)); DELETE FROM ${schema}.t`);
  });
  for (const name of ['shrinks', 'shrinks-too']) {
    const [{ page_count: pages }] = await client.database(name).query('PRAGMA page_count');
    assert.equal(pages, 3);
  }
});

test('a URI with immutable or nolock opens the database', async () => {
  const results = await call(({ state: { open, value, codeOf } }) => {
    open('uri.db').exec('CREATE TABLE t(a); INSERT INTO t VALUES (1)');
    const immutable = open('file:uri.db?immutable=1');
    const memory = open(':memory:');
    return [
      codeOf(open('file:uri.db?nolock=1'), 'INSERT INTO t VALUES (2)'),
      codeOf(memory, "ATTACH 'file:uri.db?nolock=yes' AS u; INSERT INTO t VALUES (4)"),
      codeOf(immutable, 'DELETE FROM t'),
      value(immutable, 'SELECT sum(a) FROM t'),
    ];
  });
  assert.deepEqual(results, ['ok', 'ok', 8, 7]);
});

test('connections share a database in memory, but replicate attached files', async () => {
  const results = await call(({ state: { open, codeOf } }) => {
    const uri = 'file:m?mode=memory&cache=shared';
    const all = [uri, uri, ':memory:', 'file:m?mode=memory'].map((name) => open(name));
    all[0].exec("CREATE TABLE t(a); ATTACH 'kept.db' AS k; CREATE TABLE k.u AS SELECT 1 AS n");
    all[2].exec(`ATTACH '${uri}' AS m`);
    const codes = all.map((db) => codeOf(db, 'SELECT * FROM t'));
    for (const db of all) db.close();
    return [...codes, codeOf(open(uri), 'SELECT * FROM t')];
  });
  assert.deepEqual(results, ['ok', 'ok', 'ok', 1, 1]);
  assert.equal((await client.database('kept').query('SELECT * FROM u')).length, 1);
});

test('a pattern excludes the files in hidden folders too', async () => {
  fs.mkdirSync(machines.path(0, 'local/.hidden'), { recursive: true });
  await call(({ state }) => state.open('local/.hidden/.x.db').exec('CREATE TABLE t AS SELECT 1'));
  assert.equal(valueInFile('local/.hidden/.x.db', 'SELECT * FROM t'), 1);
});

test('an excluded file opens by its URL or URI', async () => {
  fs.mkdirSync(machines.path(0, 'local'), { recursive: true });
  await call(({ state: { open }, require }) => {
    open(require('node:url').pathToFileURL('local/a b.db')).exec('CREATE TABLE t(a)');
    open('file:local/a%20b.db?mode=rw').exec('INSERT INTO t VALUES (1)');
  });
  assert.equal(valueInFile('local/a b.db', 'SELECT * FROM t'), 1);
});

test('a process that may not reach the node is told so', async () => {
  const printed = await call(({ state }) =>
    state.inChild((Database) => {
      const { chmodSync } = process.getBuiltinModule('node:fs');
      const { outdated } = JSON.parse(process.env.QUORLITE_LINK);
      new Database(':memory:').close();
      // Only root can change its user. Others get the same refusal from the file's mode.
      const isRoot = process.getuid() === 0;
      if (isRoot) process.setuid(65_534);
      else chmodSync(outdated, 0);
      try {
        new Database('/denied.db').close();
      } catch (error) {
        process.stdout.write(error.message);
      }
      if (!isRoot) chmodSync(outdated, 0o600);
    }),
  );
  assert.match(printed, /cannot reach its quorlite node \(EACCES.*same user/);
});

test('writes inside an iterator are recorded, and those of a refused commit are not', async () => {
  await call(({ state }) =>
    state.open('rows.db').exec('CREATE TABLE t(n); CREATE TABLE u AS VALUES (1), (2)'),
  );
  await client.databases.configure('rows', { changes: true, maxBytes: 1_048_576 });
  const { index } = await client.database('rows').execute('INSERT INTO u VALUES (3)');
  const code = await call(({ state: { open, codeOf } }) => {
    const db = open('rows.db');
    const insert = db.prepare('INSERT INTO t VALUES (?)');
    for (const { column1 } of db.prepare('SELECT * FROM u').iterate()) insert.run(column1);
    const refused = codeOf(db, 'SAVEPOINT s; INSERT INTO t VALUES (zeroblob(2e6)); RELEASE s');
    db.exec('ROLLBACK TO s; INSERT INTO t VALUES (4); RELEASE s');
    return refused;
  });
  assert.equal(code, 13);
  const streamed = [];
  for await (const { changes } of client.database('rows').changes({ since: String(index) })) {
    streamed.push(...changes.map((change) => change.after.n));
    if (streamed.length >= 4) break;
  }
  assert.deepEqual(streamed, [1, 2, 3, 4]);
});

test('an interrupted backup leaves the previous one, and the next cleans up', async () => {
  await call(({ state }) =>
    state.inChild(async (Database) => {
      const db = new Database(':memory:');
      db.exec(`CREATE TABLE t AS WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n
        WHERE x < 8000) SELECT 0 AS isNew, zeroblob(3800) FROM n`);
      await db.backup('nightly.db');
      db.exec('UPDATE t SET isNew = 1');
      const progress = ({ remainingPages }) => (remainingPages < 1000 ? process.exit() : 500);
      await db.backup('nightly.db', { progress });
    }),
  );
  assert.equal(valueInFile('nightly.db', 'SELECT count(*) FROM t WHERE NOT isNew'), 8000);
  await call(({ state }) =>
    state.inChild((Database) => new Database(':memory:').backup('nightly.db')),
  );
  const names = fs.readdirSync(machines.path(0)).filter((name) => name.startsWith('nightly'));
  assert.deepEqual(names, ['nightly.db']);
});

test('a backup replaces a file in WAL mode through a link, but no other kind of file', async () => {
  const path = (name: string): string => machines.path(0, name);
  using old = new DatabaseSync(path('open.db'));
  old.exec("PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT 'old'");
  for (const end of ['', '-wal']) fs.copyFileSync(path(`open.db${end}`), path(`wal.db${end}`));
  fs.chmodSync(path('wal.db'), 0o600);
  fs.symlinkSync('wal.db', path('latest.db'));
  await call(({ db }) => db.exec("CREATE TABLE t AS SELECT 'new'").backup('latest.db'));
  assert.equal(valueInFile('wal.db', 'SELECT * FROM t'), 'new');
  assert.equal(fs.statSync(path('wal.db')).mode & 0o777, 0o600);
  await assert.rejects(
    call(({ db }) => db.backup('app.cjs')),
    { code: 'SQLITE_NOTADB' },
  );
});

test('a backup that its target database refuses fails with the reason', async () => {
  await call(({ state }) => state.open('target.db').exec('CREATE TABLE old(a)'));
  const restore = ({ Database }) =>
    new Database(':memory:').exec('CREATE TABLE t AS SELECT zeroblob(2e6)').backup('target.db');
  await client.databases.configure('target', { maxBytes: 1_048_576 });
  await assert.rejects(call(restore), { code: 'SQLITE_FULL', message: /exceed its limit/ });
  await client.databases.configure('target', { maxBytes: 10_000_000, changes: true });
  await assert.rejects(call(restore), /records changed rows/);
  await client.databases.configure('target', { changes: false });
  await call(restore);
  assert.equal((await client.database('target').query('SELECT 1 FROM t')).length, 1);
});

test('a node outlives a malformed schema, also through backups and a restart', async () => {
  await call(({ state }) =>
    state.open('broken.db', { defensive: false }).exec(`CREATE TABLE t(a);
      PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = 'CREATE nonsense'`),
  );
  const check = async (): Promise<void> => {
    await assert.rejects(
      client.database('broken').execute('INSERT INTO t VALUES (1)'),
      /malformed/,
    );
    await assert.rejects(client.database('broken').query('SELECT * FROM t'), /malformed/);
    const backup = async (query: string): Promise<string> =>
      await (await fetch(`${machines.url(0)}/db/backup?db=broken${query}`)).text();
    assert.match(await backup(''), /CREATE nonsense/);
    assert.match(await backup('&fmt=sql'), /malformed/);
    assert.match(await backup('&vacuum'), /malformed/);
    await client.execute('CREATE TABLE IF NOT EXISTS alive(a)');
  };
  await check();
  await machines.kill(0);
  machines.start(0, ['--exclude', 'local/**']);
  await machines.active();
  await check();
  await call(({ Database }) => {
    new Database('broken.db').unsafeMode().exec(`PRAGMA writable_schema = ON;
      UPDATE sqlite_schema SET sql = 'CREATE TABLE t(a)'`);
  });
  assert.equal((await client.database('broken').query('SELECT * FROM t')).length, 0);
});
