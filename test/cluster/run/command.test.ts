// Tier: long

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';

import { programFile } from '../../../src/base/system/package-files.ts';
import { runAndListen } from '../../../src/cli/run.suite.ts';
import { open } from '../../../src/index.ts';
import { until } from '../nodes.ts';
import { poll } from '../poll.ts';
import { isAlive, Program } from '../program.ts';
import { Machines } from './machines.ts';

/** A command can print before its node has learnt its process id. */
function knowsCommand(node: Program) {
  return until('the start', () => /Started the application/.exec(node.stderr));
}

test('the output and the exit code of the command pass through, after its restarts', async () => {
  await using machines = await Machines.make(1);
  const once = await machines.start(0, [], ['sh', '-c', 'echo "$0"', 'a  b;$x']).ended();
  assert.deepEqual([once.code, once.stdout], [0, 'a  b;$x\n']);
  const failed = await machines
    .start(0, ['--restarts', '1'], ['sh', '-c', 'echo x; exit 7'])
    .ended();
  assert.deepEqual([failed.code, failed.stdout], [7, 'x\nx\n']);
  const missing = await machines.start(0, [], ['no-such-program']).ended();
  assert.equal(missing.code, 1);
  assert.match(missing.stderr, /Cannot start no-such-program/);
});

test('signals reach the command, and none of its processes outlives the node', async () => {
  await using machines = await Machines.make(1);
  const script = 'trap "echo hung up" HUP; sleep 600 & echo "child $!"; while :; do wait; done';
  const program = machines.start(0, [], ['sh', '-c', script]);
  const [, child] = await program.prints(/child (\d+)/);
  await knowsCommand(program);
  program.signal('SIGHUP');
  await program.prints(/hung up/);
  program.signal('SIGKILL');
  await until('the child to end', () => !isAlive(Number(child)) || null);
});

test('the command is paused for as long as its node is', async () => {
  await using machines = await Machines.make(1);
  const program = machines.start(0, [], ['sh', '-c', 'sleep 600 & echo "child $!"; wait']);
  const [, child] = await program.prints(/child (\d+)/);
  await knowsCommand(program);
  const isPaused = () => execFileSync('ps', ['-o', 'stat=', '-p', child]).includes('T');
  program.signal('SIGSTOP');
  await poll('the child to pause', () => isPaused() || null);
  program.signal('SIGCONT');
  await poll('the child to continue', () => !isPaused() || null);
});

test('SIGINT reaches a program behind a shell that passes no signal on', async () => {
  await using machines = await Machines.make(1);
  const program = `process.on('SIGINT', () => process.exit(console.log('interrupted')));
    setInterval(() => {}, 1000);
    console.log('waiting');`;
  // This is how `npm start` runs a script where /bin/sh is dash.
  const command = ['sh', '-c', '"$0" -e "$1"; exit', process.execPath, program];
  const node = machines.start(0, [], command);
  await node.prints(/waiting/);
  node.signal('SIGINT');
  assert.equal((await node.ended()).stdout, 'waiting\ninterrupted\n');
});

test('the command starts only when the cluster is restored from its archive', async () => {
  await using machines = await Machines.make(3);
  const archive = pathToFileURL(`${machines.root}/archive`);
  mkdirSync(archive);
  {
    await using lost = await open({ directory: `${machines.root}/lost`, archive: archive.href });
    await lost.execute('CREATE TABLE t AS SELECT 42 AS n');
    await poll('the archive to have the table', async () => {
      const { stdout } = await runAndListen(['archive', 'list', archive.href]);
      return /index [1-9]/.test(stdout) || null;
    });
  }
  // The slow disk makes the restore last longer than the start of a program.
  const flags = ['--restore-from', archive.href, '--active', 'all', '--sync-delay', '100ms'];
  const ask = `fetch(process.argv[1] + '/db/query?q=SELECT+n+FROM+t')
    .then(async (response) => console.log('answer:', await response.text()));
    setInterval(() => {}, 1000);`;
  const nodes = [0, 1, 2].map((at) =>
    machines.start(at, flags, [process.execPath, '-e', ask, machines.url(at)]),
  );
  for (const node of nodes) {
    const [, answer = ''] = await node.prints(/answer: (.*)\n/);
    assert.match(answer, /\[\[42\]\]/);
  }
});

test('an excluded file gets the better-sqlite3 that the application has installed', async () => {
  await using machines = await Machines.make(1);
  const original = `${machines.root}/node_modules/better-sqlite3`;
  mkdirSync(original, { recursive: true });
  writeFileSync(`${original}/index.js`, 'module.exports = class { isOriginal = true }');
  machines.start(0, ['--exclude', 'local.db']);
  await machines.active();
  assert.equal(await machines.call(0, ({ Database }) => new Database('local.db').isOriginal), true);
});

test('child processes, worker threads and both imports use the same database', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, ['--exclude', 'cache/*.db', '--file', 'other/app.db=second']);
  const insert = (n) => `import { DatabaseSync } from 'node:sqlite';
    new DatabaseSync('app.db', { timeout: 5000 }).exec('INSERT INTO t VALUES (${n})');`;
  writeFileSync(machines.path(0, 'child.mjs'), insert(1));
  writeFileSync(machines.path(0, 'worker.mjs'), insert(2));
  await machines.active();
  const rows = await machines.call(0, async ({ db, require }) => {
    db.exec('CREATE TABLE t(n)');
    require('node:child_process').execFileSync(process.execPath, ['child.mjs']);
    const { Worker } = require('node:worker_threads');
    await require('node:events').once(new Worker('./worker.mjs'), 'exit');
    const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
    new DatabaseSync('app.db').exec('INSERT INTO t VALUES (3)');
    return db.prepare('SELECT n FROM t').pluck().all();
  });
  assert.deepEqual(rows, [1, 2, 3]);
  assert.throws(() => new DatabaseSync(machines.path(0, 'app.db')).exec('CREATE TABLE u(a)'));

  await machines.call(0, ({ db, fs, require }) => {
    for (const folder of ['cache', 'other', 'third']) fs.mkdirSync(folder);
    new (require('node:sqlite').DatabaseSync)('cache/a.db').exec('CREATE TABLE local(a)');
    db.exec("ATTACH 'other/app.db' AS other; CREATE TABLE other.o AS SELECT * FROM t");
    db.exec("VACUUM INTO 'copy.db'");
  });
  for (const [file, table] of [
    ['cache/a.db', 'local'],
    ['copy.db', 't'],
  ]) {
    using plain = new DatabaseSync(machines.path(0, file));
    assert.equal(plain.prepare('SELECT name FROM sqlite_schema').get().name, table);
  }
  await using client = machines.client();
  assert.equal((await client.database('second').query('SELECT * FROM o')).length, 3);
  await machines.call(0, ({ Database }) => void new Database('third/app.db'));
  assert.deepEqual(await client.database('third-app').query('SELECT * FROM sqlite_schema'), []);
  const addon = () => process.dlopen({}, '/bundle/better_sqlite3.node');
  await assert.rejects(machines.call(0, addon), /cannot replace.*bundle/);
});

test('a connection follows other writers, a restore, and the limit of its database', async () => {
  await using machines = await Machines.make(1);
  machines.start(0);
  await machines.active();
  const select = ({ db, state }) => (state.select ??= db.prepare('SELECT * FROM t')).all();
  await machines.call(0, ({ db }) => void db.exec('CREATE TABLE t(a)'));
  await using client = machines.client();
  assert.deepEqual(await machines.call(0, select), []);
  await client.database('app').execute('INSERT INTO t VALUES (1)');
  assert.deepEqual(await machines.call(0, select), [{ a: 1 }]);

  // The new content has the same version of its schema, but another schema.
  using other = new DatabaseSync(machines.path(0, 'new.db'));
  other.exec("CREATE TABLE t(x, y); INSERT INTO t VALUES ('new', 2)");
  await client.databases.load('app', readFileSync(machines.path(0, 'new.db')));
  assert.deepEqual(await machines.call(0, select), [{ x: 'new', y: 2 }]);

  const grow = ({ db }, megabytes) => {
    const insert = db.prepare('INSERT INTO t VALUES (randomblob(100000), 0)');
    db.transaction(() => {
      for (let count = 0; count < 10 * megabytes; count++) insert.run();
    })();
    return db.pragma('integrity_check', { simple: true });
  };
  assert.equal(await machines.call(0, grow, 20), 'ok');
  await client.databases.configure('app', { maxBytes: 21_000_000 });
  await assert.rejects(machines.call(0, grow, 2), { code: 'SQLITE_FULL' });
  await machines.call(0, ({ db }) => void db.exec('DELETE FROM t WHERE y = 0; VACUUM'));
  const [{ pages, check }] = await client.database('app').query(`SELECT integrity_check AS "check",
    page_count AS pages FROM pragma_integrity_check, pragma_page_count`);
  assert.deepEqual([pages, check], [2, 'ok']);
});

test('a program that imports a driver gets a node, and notices when that has died', async () => {
  await using machines = await Machines.make(1);
  const script = machines.path(0, 'direct.cjs');
  const driver = fileURLToPath(programFile('sdk/better-sqlite3/index'));
  writeFileSync(
    script,
    `
    const threads = [];
    process.on('worker', (worker) => threads.push(worker));
    const Database = require(${JSON.stringify(driver)});
    const db = new Database('notes.sqlite');
    db.exec('CREATE TABLE IF NOT EXISTS t(a); INSERT INTO t VALUES (1)');
    console.log(db.prepare('SELECT count(*) FROM t').pluck().get());
    if (process.argv[2]) setImmediate(async () => {
      await threads[0].terminate();
      try { db.exec('INSERT INTO t VALUES (1)'); }
      catch (error) { console.log(error.code, error.message); }
    });`,
  );
  const run = (...args) => new Program(args, '', { script, cwd: machines.path(0) }).ended();
  assert.deepEqual(await run(), { code: 0, stdout: '1\n', stderr: '' });
  assert.match((await run('die')).stdout, /^2\nSQLITE_IOERR .*node of this process has ended/);
  assert.ok(existsSync(machines.path(0, 'quorlite-data')));
});
