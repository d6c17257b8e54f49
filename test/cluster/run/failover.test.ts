// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { until } from '../nodes.ts';
import { poll } from '../poll.ts';
import { isAlive } from '../program.ts';
import { Machines } from './machines.ts';

const insert = ({ db }, n) => db.prepare('INSERT INTO t VALUES (?)').run(n).changes;
const all = ({ db }) => db.prepare('SELECT n FROM t').pluck().all();

test('one copy runs, and its writes survive a kill, a handover and crashes', async () => {
  await using machines = await Machines.make(3);
  machines.startAll();
  const first = await machines.active();
  const pids = await Promise.all([0, 1, 2].map((at) => machines.pid(at)));
  assert.equal(pids.filter((pid) => pid !== null).length, 1);
  assert.equal((await fetch(`${machines.url((first + 1) % 3)}/active`)).status, 503);
  await machines.call(first, ({ db }) => void db.exec('CREATE TABLE t(n)'));
  await machines.call(first, insert, 1);

  await machines.kill(first);
  await until('the command to end with its node', () => !isAlive(pids[first]) || null);
  const second = await machines.active();
  assert.equal(await machines.call(second, ({ state }) => state.hadFile), true);
  await machines.call(second, insert, 2);
  machines.start(first);

  await machines.call(second, ({ db }) => {
    process.on('SIGTERM', () => {
      db.exec('INSERT INTO t VALUES (3)');
      process.exit(5);
    });
  });
  await poll('three nodes', async () =>
    (await fetch(`${machines.url(first)}/readyz`).catch(() => null))?.ok ? true : null,
  );
  machines.programs[second].signal('SIGTERM');
  assert.equal((await machines.programs[second].ended()).code, 5);
  const third = await machines.active(second);
  assert.deepEqual(await machines.call(third, all), [1, 2, 3]);

  const crashed = await machines.pid(third);
  process.kill(crashed, 'SIGKILL');
  const again = await poll('a restart', async () => {
    const pid = await machines.pid(third);
    return pid === crashed ? null : pid;
  });
  process.kill(again, 'SIGKILL');
  const fourth = await machines.active(third);
  assert.deepEqual(await machines.call(fourth, all), [1, 2, 3]);
  await using client = machines.client(fourth);
  await poll('its node to lead', async () => {
    const { store } = await (await fetch(`${machines.url(fourth)}/status?db=app`)).json();
    return store.leader.node_id === `m${fourth}` || null;
  });
  assert.equal((await client.database('app').query('SELECT * FROM t')).length, 3);
});

test('a copy whose node was away commits nothing and is stopped', async () => {
  await using machines = await Machines.make(3);
  machines.startAll(['--election-timeout', '2s']);
  const old = await machines.active();
  const pid = await machines.pid(old);
  await machines.call(old, ({ db }) => {
    process.on('SIGTERM', () => {});
    db.exec('CREATE TABLE t(n); BEGIN; INSERT INTO t VALUES (1)');
  });
  machines.programs[old].signal('SIGSTOP');
  const next = await machines.active(old);
  await machines.call(next, insert, 2);
  const commit = machines.call(old, ({ db }) => void db.exec('COMMIT'));
  machines.programs[old].signal('SIGCONT');
  await assert.rejects(commit, /database is locked|fetch failed/);
  await until('the old copy to end', () => !isAlive(pid) || null);
  assert.deepEqual(await machines.call(await machines.active(), all), [2]);
});

test('with --active all, copies see each other, and fail as SQLite does', async () => {
  await using machines = await Machines.make(3);
  machines.startAll(['--active', 'all', '--transaction-idle', '50s']);
  for (const at of [0, 1, 2]) await poll('a copy', () => machines.pid(at));
  await machines.call(0, ({ db }) => void db.exec('CREATE TABLE t(n); INSERT INTO t VALUES (0)'));
  const add = ({ db }) => {
    for (let count = 0; count < 30; count++) db.exec('UPDATE t SET n = n + 1');
  };
  await Promise.all([0, 1, 2].map((at) => machines.call(at, add)));
  for (const at of [0, 1, 2]) assert.deepEqual(await machines.call(at, all), [90]);

  await machines.call(0, ({ db }) => void db.exec('BEGIN; SELECT * FROM t'));
  await machines.call(1, insert, 1);
  await assert.rejects(machines.call(0, insert, 2), { code: 'SQLITE_BUSY_SNAPSHOT' });
  await machines.call(0, ({ db }) => void db.exec('ROLLBACK'));

  // The lock is lost with the leader, which the copy learns only from its commit.
  const { store } = await (await fetch(`${machines.url(0)}/status?db=app`)).json();
  const leader = Number(store.leader.node_id.slice(1));
  const [writer, reader] = [(leader + 1) % 3, (leader + 2) % 3];
  await machines.call(writer, ({ db }) => void db.exec('BEGIN; INSERT INTO t VALUES (3)'));
  await machines.kill(leader);
  await machines.call(writer, ({ db }) => void db.exec('COMMIT'));
  assert.deepEqual(await machines.call(reader, all), [90, 1, 3]);

  await machines.kill(reader);
  await machines.call(writer, ({ db }) => db.pragma('busy_timeout = 300'));
  const error = await machines.call(writer, insert, 4).catch((cause: unknown) => cause);
  assert.match(`${error.code} ${error.message}`, /^SQLITE_BUSY|^SQLITE_IOERR.*Cannot tell whether/);
});
