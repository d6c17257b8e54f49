// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { after, before, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';

import { poll } from '../poll.ts';
import { Program } from '../program.ts';
import { Machines } from './machines.ts';

/** Adds a row to a file, and returns all its rows. This and `read` run in the application. */
const add = ({ Database, fs: files, require }, [path, row]) => {
  files.mkdirSync(require('node:path').dirname(path), { recursive: true });
  const db = new Database(path);
  db.exec(`CREATE TABLE IF NOT EXISTS t(a); INSERT INTO t VALUES ('${row}')`);
  const rows = db.prepare('SELECT group_concat(a) FROM t').pluck().get();
  db.close();
  return rows;
};

const read = ({ Database }, path) => {
  const db = new Database(path, { readonly: true });
  const rows = db.prepare('SELECT group_concat(a) FROM t').pluck().get();
  db.close();
  return rows;
};

const callFs = (scope, [name, ...values]) => scope.fs[name](...values);

function makeFile(path: string, row: string, pragmas = ''): void {
  fs.rmSync(path, { force: true });
  using database = new DatabaseSync(path);
  database.exec(`${pragmas}; CREATE TABLE t(a); INSERT INTO t VALUES ('${row}')`);
}

function rowsIn(path: string): unknown {
  using database = new DatabaseSync(path);
  return database.prepare('SELECT group_concat(a) AS rows FROM t').get().rows;
}

describe('on one machine', () => {
  let machines: Machines;
  const write = (path: string, row: string) => machines.call(0, add, [path, row]);
  const rows = (path: string) => machines.call(0, read, path);
  const inApplication = (...call: unknown[]) => machines.call(0, callFs, call);
  const at = (path: string) => machines.path(0, path);
  const restart = async (...flags: string[]) => {
    await machines.kill(0);
    machines.start(0, flags);
    await machines.active();
  };
  before(async () => {
    machines = await Machines.make(1);
    await restart();
  });
  after(() => machines[Symbol.asyncDispose]());

  test('paths with one name are different databases, also after a deletion', async () => {
    for (const path of ['a+b.db', 'a_b.db', 'a_b.sqlite', 'carol/notes.db'])
      assert.equal(await write(path, path), path);
    await inApplication('rmSync', 'carol', { recursive: true });
    assert.equal(await write('dave/notes.db', 'dave'), 'dave');
    assert.equal(await write('carol/notes.db', 'again'), 'again');
  });

  test('a symbolic link opens the database of its target', async () => {
    await write('real/target.db', '1');
    await write('../outside/far.db', '1');
    fs.symlinkSync('real/target.db', at('link.db'));
    fs.symlinkSync('real', at('linked'));
    fs.symlinkSync('../outside/far.db', at('near.db'));
    assert.equal(await write('link.db', '2'), '1,2');
    assert.equal(await write('near.db', '2'), '1,2');
    await inApplication('unlinkSync', 'link.db');
    assert.equal(await rows('linked/target.db'), '1,2');
  });

  test('a deleted file begins empty, and a restore brings it back', async () => {
    for (const path of ['deleted.db', 'main.db']) {
      await write(path, 'old');
      await inApplication('unlinkSync', path);
      await assert.rejects(rows(path), { code: 'SQLITE_CANTOPEN' });
      assert.equal(await write(path, 'new'), 'new');
    }
    await machines.call(0, (scope) => scope.fs.promises.rm('deleted.db'));
    const words = ['database', 'restore', 'deleted', '--url', machines.url(0)];
    const { code, stderr } = await new Program(words, '').ended();
    assert.equal(code, 0, stderr);
    assert.equal(await rows('deleted.db'), 'new');
  });

  test('a renamed file or folder keeps its rows', async () => {
    await write('index/idx.db', 'old');
    await write('idx.tmp', 'new');
    await inApplication('renameSync', 'idx.tmp', 'index/idx.db');
    assert.equal(await rows('index/idx.db'), 'new');
    await inApplication('renameSync', 'index', 'moved');
    assert.equal(await write('moved/idx.db', 'more'), 'new,more');
    assert.equal(await write('idx.tmp', 'next'), 'next');
  });

  test('a copy is a real file with the current rows, and can be copied back', async () => {
    await write('live/source.db', '1');
    await machines.call(0, async ({ fs: files, require }) => {
      const source = 'live/source.db';
      files.copyFileSync(source, 'c1');
      await require('node:util').promisify(files.copyFile)(source, 'c2');
      files.writeFileSync('c3', await files.promises.readFile(source));
      await files.promises.writeFile('c4', files.createReadStream(source));
      await (await import('node:fs/promises')).cp('live', 'c5', { recursive: true });
    });
    await write('live/source.db', '2');
    for (const copy of ['c1', 'c2', 'c3', 'c4', 'c5/source.db'])
      assert.equal(rowsIn(at(copy)), '1');
    assert.equal(await write('c2', 'tenant'), '1,tenant');
    await inApplication('copyFileSync', 'c1', 'live/source.db');
    assert.equal(await write('live/source.db', '3'), '1,3');
    const range = (scope) => scope.fs.createReadStream('c2', { end: 99 }).toArray();
    await assert.rejects(machines.call(0, range), /a range of it cannot be read/);
  });

  test('files that are only read stay ordinary files, and may change', async () => {
    for (const pragmas of ['', 'PRAGMA page_size = 1024', 'PRAGMA journal_mode = WAL']) {
      makeFile(at('zip.db'), `edition ${pragmas}`, pragmas);
      assert.equal(await rows('zip.db'), `edition ${pragmas}`);
    }
    for (const night of ['1', '2']) {
      const expected = await write('app.db', night);
      await machines.call(0, ({ db }) => db.backup('nightly.db'));
      assert.equal(await rows('nightly.db'), expected);
      assert.equal(rowsIn(at('nightly.db')), expected);
    }
  });

  test('a reader follows a file that a writer moves in, and the file is set aside', async () => {
    makeFile(at('pool.db'), 'old');
    const held = ({ Database, state }) => {
      state.reader ??= new Database('pool.db', { readonly: true });
      return state.reader.prepare('SELECT group_concat(a) FROM t').pluck().get();
    };
    assert.equal(await machines.call(0, held), 'old');
    await write('pool.db', 'new');
    assert.equal(await machines.call(0, held), 'old,new');
    assert.throws(() => rowsIn(at('pool.db')), /not a database/);
    assert.equal(rowsIn(at('pool.db.before-quorlite')), 'old');
  });

  test('a file is not loaded again after its database was renamed', async () => {
    makeFile(at('shop.db'), 'old');
    await write('shop.db', 'new');
    await using client = machines.client();
    await client.databases.rename('shop', 'aside');
    await assert.rejects(write('shop.db', 'lost'), /shop was dropped or renamed/);
    await client.databases.fork('aside', 'shop');
    assert.equal(await rows('shop.db'), 'old,new');
  });

  test('changes by another program fail the open, and cost neither data nor the node', async () => {
    for (const path of ['x.db', 'y.db', 'z.db']) await write(path, path);
    fs.renameSync(at('x.db'), at('w.db'));
    makeFile(at('y.db'), 'stray');
    fs.writeFileSync(at('z.db'), 'garbage');
    await assert.rejects(write('w.db', ''), /copied or moved placeholder of the database x/);
    await assert.rejects(write('x.db', ''), /placeholder was removed/);
    await restart('--file', 'w.db=x');
    assert.deepEqual([await rows('x.db'), await rows('w.db')], ['x.db', 'x.db']);
    for (const path of ['y.db', 'z.db']) {
      await assert.rejects(rows(path), /this file was not loaded/);
      fs.rmSync(at(path));
      assert.equal(await rows(path), path);
    }
  });

  test('a node with another data directory refuses the placeholders', async () => {
    await write('visits.db', '1');
    await restart('--data', '../mistyped');
    await assert.rejects(write('visits.db', '2'), /database visits of another cluster, \w{32}/);
  });
});

test('paths and deletions outlast a failover, and the lost machine blocks nothing', async () => {
  await using machines = await Machines.make(3);
  machines.startAll();
  const first = await machines.active();
  await machines.call(first, add, ['u/alice/store.db', 'alice']);
  await machines.call(first, add, ['gone.db', 'old']);
  // A standby has the placeholders of the time when it started.
  for (const standby of [0, 1, 2].filter((one) => one !== first))
    fs.copyFileSync(machines.path(first, 'gone.db'), machines.path(standby, 'gone.db'));
  await machines.call(first, callFs, ['unlinkSync', 'gone.db']);
  await machines.kill(first);
  const next = await machines.active();
  assert.equal(await machines.call(next, add, ['u/bob/store.db', 'bob']), 'bob');
  assert.equal(await machines.call(next, add, ['teams/t9/t9.db', 't9']), 't9');
  assert.equal(await machines.call(next, read, 'u/alice/store.db'), 'alice');
  assert.equal(fs.existsSync(machines.path(next, 'gone.db')), false);
});

test('a machine that hangs is needed only for the files that it has', async () => {
  await using machines = await Machines.make(3);
  for (const one of [0, 1, 2]) makeFile(machines.path(one, `only${one}.db`), 'kept');
  machines.startAll();
  const active = await machines.active();
  const down = (active + 1) % 3;
  machines.programs[down].signal('SIGSTOP');
  assert.equal(await machines.call(active, add, ['teams/t9/t9.db', 't9']), 't9');
  await machines.kill(down);
  await assert.rejects(machines.call(active, add, [`only${down}.db`, '']), /may have the file/);
});

test('paths find their databases after a recovery, and after a restore', async () => {
  await using machines = await Machines.make(1);
  const archive = pathToFileURL(`${machines.root}/archive`);
  fs.mkdirSync(archive);
  const paths = ['a/store.db', 'b/store.db', 'c/store.db'];
  const run = async (flags: string[], row: string, expected: (path: string) => string) => {
    const node = machines.start(0, flags);
    await machines.active();
    for (const path of paths)
      assert.equal(await machines.call(0, add, [path, row || path]), expected(path));
    paths.reverse();
    await poll('the archive to have everything', async () => {
      const status = await (await fetch(`${machines.url(0)}/status`)).json();
      return (status.archive?.lagMs ?? 0) === 0 || null;
    });
    node.signal('SIGTERM');
    await node.ended();
  };
  await run([], '', (path) => path);
  const recovery = new Program(['recover', '--yes'], '', { cwd: machines.path(0) });
  assert.equal((await recovery.ended()).code, 0);
  await run(['--archive', archive.href], '2', (path) => `${path},2`);
  for (const lost of ['quorlite-data', 'a', 'c'])
    fs.rmSync(machines.path(0, lost), { recursive: true });
  paths.reverse();
  await run(['--restore-from', archive.href], '3', (path) => `${path},2,3`);
});
