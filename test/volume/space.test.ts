// Tier: long
// Guards data: the disk of a volume is full.

import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { repetitions } from '../soak.ts';
import { runHere } from './commands.ts';
import { IDLE, logs, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version; fallocate --version');

const MIB = 1_048_576;
const NO_SPACE = /No space left/;
const DATABASE = `sqlite3 app.db 'PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT 7 AS a'`;

/** A volume refuses files when less than 64 MiB are free, so a test fills the difference. */
const FREE_MIB = repetitions({ usual: 96, soak: 136 });

/** Gives each node a file system of its own. Returns the active machine. */
function start(machines: Machines, count: number, flags: readonly string[] = []): Promise<number> {
  const starting = Array.from({ length: count }, async (_, at) => {
    await sh(machines.path(at), 'mkdir disk; mount -t tmpfs -o size=600m none disk');
    machines.start(at, [...VOLUME, '--data', 'disk/node', ...flags], IDLE);
  });
  return Promise.all(starting).then(() => nextStart(machines));
}

/** Resizes a node's file system, and waits until the node has measured that. */
async function leaveFree(machines: Machines, at: number, mebibytes: number): Promise<void> {
  const { blocks, bavail, bsize } = statfsSync(machines.path(at, 'disk'));
  const bytes = (blocks - bavail) * bsize + mebibytes * MIB;
  await sh(machines.path(at), `mount -o remount,size=${bytes} disk`);
  await poll('the new size', async () => {
    const free = await metricOf(machines, at, 'disk_free_bytes');
    return Math.abs(free / MIB - mebibytes) < 20 || null;
  });
}

async function metricOf(machines: Machines, at: number, name: string): Promise<number> {
  const text = await (await fetch(`${machines.url(at)}/metrics`)).text();
  return Number(new RegExp(`^quorlite_${name}\\S* (.*)`, 'm').exec(text)?.[1]);
}

function shellOf(machines: Machines, at: number): (script: string) => Promise<string> {
  return (script) => sh(machines.path(at, 'data'), script);
}

test('deleting large files, small files or a database makes room on a full disk', async () => {
  await using machines = await Machines.make(1);
  const run = shellOf(machines, await start(machines, 1));
  const sql = (text: string) => run(`sqlite3 app.db '${text}'`);
  const grow = 'INSERT INTO t VALUES (randomblob(2e6));';
  await run(DATABASE);
  await sql(grow.repeat(10));
  assert.ok(Number(await run('df --output=used -m . | tail -1')) >= 19);
  await leaveFree(machines, 0, FREE_MIB);

  await assert.rejects(run('cat /dev/urandom > large'), NO_SPACE);
  await sql('DELETE FROM t WHERE a = 7');
  await run('rm large; head -c 20M /dev/urandom > again; rm again');

  await assert.rejects(run('mkdir small; split -b 120K -a 4 /dev/urandom small/'), NO_SPACE);
  await run('rm -r small; head -c 10M /dev/urandom > again');

  await assert.rejects(sql(grow.repeat(100)), /database or disk is full/);
  assert.equal(await sql('PRAGMA integrity_check'), 'ok');
  await run(`rm app.db*; ${DATABASE}`);
  await sql(grow.repeat(2));
  assert.doesNotMatch(String(machines.programs[0]?.stderr), /was killed|unexpectedly/);
});

test('rows are deleted from SQLite files that have filled the disk, and make room', async () => {
  await using machines = await Machines.make(1);
  const run = shellOf(machines, await start(machines, 1));
  const insert = (bytes: number) => `INSERT INTO t VALUES (randomblob(${bytes}));`;
  await run(`${DATABASE}; sqlite3 b.db 'CREATE TABLE t (a); ${insert(1e6)}'`);
  await leaveFree(machines, 0, 93);
  using db = new DatabaseSync(machines.path(0, 'data', 'app.db'));
  db.exec('PRAGMA wal_autocheckpoint = 0');
  for (const bytes of [500_000, 50_000, 5000])
    assert.throws(() => {
      for (;;) db.exec(insert(bytes));
    }, /database or disk is full/);
  db.exec(`DELETE FROM t WHERE rowid < 6; ${insert(1e6)}`);
  await run(`sqlite3 b.db 'DELETE FROM t; ${insert(5e5)}'`);
});

test('an undo stays on a full disk, and gives way to a write without a refusal', async () => {
  await using machines = await Machines.make(2);
  const active = await start(machines, 2);
  const run = shellOf(machines, active);
  const volume = (...words: string[]) => runHere(['volume', ...words, '--url', machines.url(0)]);
  await sh(machines.path(0), 'mkdir from; head -c 40M /dev/urandom > from/large');
  assert.equal((await volume('create', 'other', '--from', machines.path(0, 'from'))).code, 0);
  assert.equal((await volume('drop', 'other')).code, 0);
  const follower = 1 - active;
  const hasUndo = async (at: number) => (await metricOf(machines, at, 'history_bytes')) >= 40 * MIB;
  for (const at of [active, follower])
    await poll('the undo', async () => (await hasUndo(at)) || null);
  await leaveFree(machines, follower, 74);
  await run('head -c 2M /dev/urandom > fits');
  assert.ok(await hasUndo(follower));
  await run('head -c 30M /dev/urandom > large');
  assert.ok(!(await hasUndo(follower)));
  assert.ok(await hasUndo(active));
});

test('files and volumes are deleted on a disk without a free byte', async () => {
  await using machines = await Machines.make(1);
  const run = shellOf(machines, await start(machines, 1));
  const volume = (...words: string[]) => runHere(['volume', ...words, '--url', machines.url(0)]);
  const awaitLow = (value: number) =>
    poll('the disk', async () => (await metricOf(machines, 0, 'disk_low')) === value || null);
  await run(`${DATABASE}; head -c 30M /dev/urandom | tee one > two`);
  await sh(machines.path(0), 'mkdir from; head -c 60M /dev/urandom > from/large');
  assert.equal((await volume('create', 'other', '--from', machines.path(0, 'from'))).code, 0);

  await leaveFree(machines, 0, 0);
  await awaitLow(1);
  await run('rm app.db one; : > two');
  await awaitLow(0);

  await leaveFree(machines, 0, 0);
  await awaitLow(1);
  assert.match((await volume('drop', 'other')).stderr, /cannot be kept for an undo.*force/);
  const { code, stderr } = await volume('drop', 'other', '--force');
  assert.equal(code, 0, stderr);
  await awaitLow(0);
  assert.doesNotMatch(String(machines.programs[0]?.stderr), /was killed|unexpectedly/);
});

test('sparse files, conversions and large commits get ENOSPC, and reads go on', async () => {
  await using machines = await Machines.make(1);
  const run = shellOf(machines, await start(machines, 1));
  await run(`${DATABASE}; sqlite3 b.db 'CREATE TABLE t (a); INSERT INTO t VALUES (zeroblob(5e6))'`);
  await leaveFree(machines, 0, 86);
  await assert.rejects(run('fallocate -l 1G allocated'), NO_SPACE);
  await assert.rejects(
    run('truncate -s 40G sparse; dd if=/dev/urandom of=sparse bs=1M conv=notrunc'),
    /error writing.*No space left/,
  );
  for (const file of ['app.db', 'b.db'])
    await assert.rejects(run(`sqlite3 ${file} 'UPDATE t SET a = randomblob(6e7)'`), /is full/);

  await leaveFree(machines, 0, 20);
  await poll('df', () => statfsSync(machines.path(0, 'data')).bavail === 0 || null);
  for (const script of ['echo x >> b.db', 'mkdir new', 'chmod 600 sparse', 'mv sparse other'])
    await assert.rejects(run(script), NO_SPACE);
  assert.equal(await run("sqlite3 app.db 'SELECT a FROM t'"), '7');
  assert.equal(await run("sqlite3 b.db 'SELECT length(a) FROM t'"), '5000000');
});

test('the application leaves a full node, and gets ENOSPC if its majority is full', async () => {
  await using machines = await Machines.make(3);
  const first = await start(machines, 3);
  await shellOf(machines, first)(DATABASE);
  await leaveFree(machines, first, 100);
  assert.equal(await shellOf(machines, first)("sqlite3 app.db 'SELECT a FROM t'"), '7');
  const second = await nextStart(machines);
  assert.notEqual(second, first);
  await logs(machines.programs[first], /the disk of its node is full/);
  const run = shellOf(machines, second);
  await run('head -c 1M /dev/urandom > upload');

  await leaveFree(machines, 3 - first - second, 76);
  await assert.rejects(run('cat /dev/urandom > large'), NO_SPACE);
  await logs(machines.programs[second], /refuses writes/);
  const url = machines.url(second);
  assert.match((await runHere(['volume', 'status', '--url', url])).stdout, /Room: .* on m\d/);
  await run('rm large; head -c 4M /dev/urandom > again');
});

test('new files take no room in the history, and deleted ones count in its limit', async () => {
  await using machines = await Machines.make(1);
  const run = shellOf(machines, await start(machines, 1, ['--history-size', '16MiB']));
  const historyMiB = async () => Math.floor((await metricOf(machines, 0, 'history_bytes')) / MIB);
  const now = () => run('sleep 0.1; date -u +%FT%T.%3NZ; sleep 0.1');
  const listAt = async (at: string): Promise<string> => {
    const words = ['volume', 'export', '--url', machines.url(0), '--at', at];
    const { code, stderr } = await runHere([...words, machines.path(0, at)]);
    assert.equal(code, 0, stderr);
    return await sh(machines.path(0, at), 'echo *');
  };
  await run('echo first > note');
  const before = await now();
  await run('for name in a b c; do head -c 10M /dev/urandom > $name; done');
  assert.equal(await listAt(before), 'note');
  assert.equal(await historyMiB(), 0);

  await run('rm a');
  await poll('the count of a', async () => (await historyMiB()) === 10 || null);
  await run('rm b');
  const blobsMiB = async () => parseInt(await sh(machines.path(0), 'du -sm disk/node/blobs'));
  await poll('the end of a', async () => (await blobsMiB()) <= 21 || null);
});
