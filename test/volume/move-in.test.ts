// Tier: long
// Guards data: a move into a volume is interrupted.

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { open } from 'node:fs/promises';

import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { runHere } from './commands.ts';
import { describe, IDLE, listed, logs, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

/** A folder whose application was killed: one file has a WAL, and one a hot journal. */
const CRASHED = `mkdir -p data/uploads data/logs; cd data
  echo picture > uploads/a; echo old > logs/log
  sqlite3 uploads/attached.sqlite 'CREATE TABLE t (a); INSERT INTO t VALUES (1)'
  cp uploads/attached.sqlite uploads/${'n'.repeat(255)}
  touch -d 2300-01-01 far
  die='.shell kill -9 $PPID'; table='CREATE TABLE t AS SELECT 1 AS n, zeroblob(90000) AS b'
  ! sqlite3 wal.db 'PRAGMA journal_mode = WAL' "$table" "$die"
  ! sqlite3 hot.db "$table" 'PRAGMA cache_size = 1; BEGIN;
    UPDATE t SET n = 2, b = randomblob(200000)' "$die"
  sqlite3 large.db 'PRAGMA page_size = 8192' "$table"
  test -s wal.db-wal -a -s hot.db-journal`;

test('a folder is loaded from its machine, and differing ones are refused by name', async () => {
  await using machines = await Machines.make(3);
  await sh(machines.path(2), CRASHED);
  await sh(machines.path(0), 'mkdir data; echo other > data/file');
  const original = await describe(machines.path(2, 'data'));
  const uploads = await describe(machines.path(2, 'data/uploads'));
  for (const at of [0, 1, 2]) machines.start(at, [...VOLUME, '--exclude', 'data/logs'], IDLE);
  await logs(machines.programs[1], /the nodes m0, m2 have different files/);
  await sh(machines.path(0), 'rm data/file');
  assert.equal(await nextStart(machines), 2);
  assert.equal(await describe(machines.path(2, 'data.before-quorlite')), original);
  assert.equal(await sh(machines.path(2), 'cat data/logs/log'), 'old');

  await machines.kill(2);
  const next = await nextStart(machines);
  const reads = "ls logs; for f in wal hot large; do sqlite3 $f.db 'SELECT n FROM t'; done";
  assert.equal(await sh(machines.path(next, 'data'), reads), '1\n1\n1');
  assert.equal(await describe(machines.path(next, 'data/uploads')), uploads);
  await using db = machines.client(next);
  for (const name of ['wal', 'hot'])
    assert.deepEqual(await db.database(name).query('SELECT n FROM t'), [{ n: 1 }]);

  await sh(machines.path(2), 'umount -l data data; rm data/*; echo other > data/file');
  await logs(machines.start(2, VOLUME, IDLE), /on node m2 has files that are not those/);
  assert.deepEqual(readdirSync(machines.path(2, 'data')), ['file']);
});

test('an interrupted move begins again, and loses nothing', async () => {
  await using machines = await Machines.make(1);
  await sh(
    machines.path(0),
    'mkdir data; for n in 1 2 3; do head -c 9000000 /dev/urandom > data/$n; done',
  );
  const original = await describe(machines.path(0, 'data'));
  await logs(machines.start(0, [...VOLUME, '--sync-delay', '100ms'], IDLE), /Moving a folder/);
  await sh('/', 'sleep 1');
  await machines.kill(0);
  assert.equal(await describe(machines.path(0, 'data')), original);
  machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  await machines.kill(0);
  // As if the node had died while it set the files aside.
  await sh(
    machines.path(0),
    'umount -l data data; mv data/QUORLITE-VOLUME.txt{,.moving}; mv data.before-quorlite/3 data',
  );
  machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  for (const name of ['data', 'data.before-quorlite'])
    assert.equal(await describe(machines.path(0, name)), original);
});

test('an application moves from the drivers to a volume, and never starts without it', async () => {
  await using machines = await Machines.make(1);
  const counts = `const db = new (require('node:sqlite').DatabaseSync)('data/shop.db');
    db.exec('INSERT INTO t VALUES (1)');
    console.log('rows', db.prepare('SELECT count(*) n FROM t').get().n,
      fs.readdirSync('data').join())`;
  const start = (flags: readonly string[]) =>
    machines.start(0, flags, [process.execPath, '-e', counts]);
  await sh(
    machines.path(0),
    "mkdir data; touch data/upload; sqlite3 data/shop.db 'CREATE TABLE t (a)'",
  );
  assert.match((await start(['--file', 'data/shop.db=orders']).ended()).stdout, /rows 1 /);
  await sh(machines.path(0), 'chmod 640 data/shop.db');
  assert.match((await start(VOLUME).ended()).stdout, /rows 2 shop.db,upload\n/);
  for (const [flags, message] of [
    [[], /volume data, which this node was not given/],
    [['--volume', 'dta'], /volume data, which this node was not given/],
    [[...VOLUME, '--data', 'elsewhere'], /a volume that this cluster does not have/],
  ] as const) {
    await using refusing = start(flags);
    await logs(refusing, message);
    assert.equal(refusing.stdout, '');
  }
  machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  assert.equal(await sh(machines.path(0), 'stat -c %a data/shop.db'), '640');
  await using db = machines.client();
  assert.deepEqual(await db.database('orders').query('SELECT count(*) n FROM t'), [{ n: 2 }]);
});

test('files of two disks are not taken for hard links of each other', async () => {
  await using machines = await Machines.make(1);
  await sh(
    machines.path(0),
    `for d in data/m/{1,2}; do
    mkdir -p $d; mount -t tmpfs none $d; echo $d > $d/f; ln $d/f $d/g; done`,
  );
  const { stdout } = await machines.start(0, VOLUME, ['sh', '-c', 'cat data/m/*/g']).ended();
  assert.equal(stdout, 'data/m/1\ndata/m/2\n');
});

test('no program goes on writing to the folder below a volume', async () => {
  await using machines = await Machines.make(1);
  await sh(machines.path(0), 'mkdir -p data/lost+found/1; ln -s /srv data/uploads');
  const old = await open(machines.path(0, 'data/orders'), 'w');
  const node = machines.start(0, VOLUME, IDLE);
  await logs(node, /orders open for writing/);
  await old.write('last');
  await old.close();
  await nextStart(machines);
  await logs(node, /uploads.*leads out of its volume/);
  const losses = await listed(machines, 'move-in-incomplete', 2);
  assert.match(JSON.stringify(losses), /^(?=.*is reserved.*lost\+found).*targets of 1 link/);
  await poll('the dismissal', async () => {
    await runHere(['dismiss', 'move-in-incomplete', '--url', machines.url(0)]);
    const left = await (await fetch(`${machines.url(0)}/problems`)).text();
    return !left.includes('move-in-incomplete') || null;
  });
  await using _keepsMount = await open(machines.path(0, 'data/orders'));
  await sh(machines.path(0), 'umount -l data');
  await nextStart(machines);
  assert.equal(await sh(machines.path(0), 'cat data/orders'), 'last');
});
