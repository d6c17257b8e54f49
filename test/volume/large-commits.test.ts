// Tier: long
// Guards data: a commit is staged in parts.

import assert from 'node:assert/strict';

import { checkout } from '../../scripts/release/checkout.ts';
import { Machines } from '../cluster/run/machines.ts';
import { releaseOf } from '../releases/releases.ts';
import { repetitions } from '../soak.ts';
import { holds, IDLE, nextStart, sh, step, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

/** A node then keeps 16 MiB of a log in memory. */
const MEMORY = ['--memory', '192MiB'];
const FLAGS = [...VOLUME, ...MEMORY];

/** So many rows of one page are more than that. */
const ROWS = repetitions({ usual: 4500, soak: 6000 });

test('one node takes large commits', async () => {
  await using machines = await Machines.make(1);
  const flags = [...FLAGS, '--data', 'node'];
  machines.start(0, flags, IDLE);
  await nextStart(machines);

  await step(
    'a large commit takes space for what it has changed, and can be restored',
    async () => {
      await using client = machines.client(0);
      const run = (sql: string) => sh(machines.path(0, 'data'), `sqlite3 wal.db '${sql}'`);
      const kibibytesIn = async (folder: string) =>
        Number(await sh(machines.path(0, 'node'), `du -sk ${folder} | cut -f1`));
      await run(`PRAGMA journal_mode = WAL; CREATE TABLE t (k, v);
    INSERT INTO t SELECT 10, randomblob(4000) FROM generate_series(1, ${ROWS})`);
      const [filled] = await client.databases.history('wal');
      const historyBefore = await kibibytesIn('history');
      for (const mode of ['WAL', 'DELETE']) {
        await run(`PRAGMA journal_mode = ${mode}; UPDATE t SET k = k + 1`);
        await holds(machines.path(0, 'node'), 'test $(du -sk volumes | cut -f1) -lt 1000');
      }
      assert.ok((await kibibytesIn('history')) - historyBefore < 2000);
      await client.databases.restore('wal', { at: Number(filled?.index) });
      await nextStart(machines);
      assert.equal(await run('PRAGMA integrity_check; SELECT sum(k) FROM t'), `ok\n${10 * ROWS}`);
    },
  );

  await step(
    'checkpoints of another process wait for their turn during a large commit',
    async () => {
      const sqlite = `sqlite3 -cmd '.timeout 100000' a.db`;
      const insert = 'INSERT INTO t SELECT randomblob(4000) FROM generate_series(1, 1000);';
      await sh(
        machines.path(0, 'data'),
        `${sqlite} 'PRAGMA journal_mode = WAL; CREATE TABLE t (v)'
     until test -e ../done; do sync a.db; ${sqlite} 'PRAGMA wal_checkpoint'; done &
     ${sqlite} 'PRAGMA wal_autocheckpoint = 0; ${insert.repeat(4)}'; touch ../done; wait $!`,
      );
      await machines.kill(0);
      machines.start(0, flags, IDLE);
      await nextStart(machines);
      const check = `${sqlite} 'PRAGMA integrity_check; SELECT count(*) FROM t'`;
      assert.equal(await sh(machines.path(0, 'data'), check), 'ok\n4000');
    },
  );
});

test('a node of 0.7 follows large commits, and takes the volume over', async () => {
  await using machines = await Machines.make(3);
  machines.scripts[2] = `${await checkout(releaseOf('0.7').commit)}/dist/cli/main.js`;
  machines.start(0, FLAGS, IDLE);
  for (const at of [1, 2]) machines.start(at, MEMORY, null);
  await nextStart(machines);
  // The first is staged. The second has more entries than a leader of 0.7 would take.
  const inserts = [4e6, 26e6].map((bytes) => `INSERT INTO t VALUES (randomblob(${bytes}));`);
  await sh(
    machines.path(0, 'data'),
    `sqlite3 a.db 'CREATE TABLE t (v); ${inserts.join(' ')} ${inserts[0]}'`,
  );
  await machines.kill(2);
  await machines.kill(0);
  machines.start(2, FLAGS, IDLE);
  await nextStart(machines);
  const check = `sqlite3 a.db 'PRAGMA integrity_check; SELECT count(*) FROM t'`;
  assert.equal(await sh(machines.path(2, 'data'), check), 'ok\n3');
});
