// Tier: long

// Set LOCK_SECONDS=60 to make the write lock test hold the lock for a minute.

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { openFile } from '../../src/programs/sidecar/file/install.ts';
import { until } from '../cluster/nodes.ts';
import { runProgram } from '../cluster/program.ts';
import { STABLE_LEADER } from '../fault/cluster.ts';
import { fileOf, Machines, shows, statusWhen } from './machines.ts';
import { TABLE } from './sql.ts';

const LOCK_MS = 1000 * Number(process.env['LOCK_SECONDS'] ?? 0);

test('a file that cannot be replicated is rejected with a helpful message', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-files-'));
  const wal = 'PRAGMA journal_mode = WAL;';
  const newer = `CREATE TABLE __marmot__state AS SELECT 'version' AS key, '3' AS value`;
  for (const [name, sql, message] of [
    ['journal', TABLE, /not in WAL mode. Run: sqlite3 .* 'PRAGMA journal_mode=WAL'/],
    ['wide', `PRAGMA encoding = 'UTF-16'; ${wal} ${TABLE}`, /UTF-16. Dump it/],
    ['newer', wal + newer, /used by a newer version of quorlite/],
  ] as const) {
    using app = new DatabaseSync(join(folder.path, name));
    app.exec(sql);
    assert.throws(() => openFile(join(folder.path, name)), message);
  }
  writeFileSync(join(folder.path, 'text'), 'no database');
  assert.throws(() => openFile(join(folder.path, 'text')), /Cannot replicate .*not a database/);
});

test('running sidecars handle misuse and failures', async (t) => {
  await using machines = await Machines.start(`${TABLE} CREATE TABLE keyless (v)`, [
    ...STABLE_LEADER,
    '--drops',
    'stop',
  ]);
  const { cluster, apps } = machines;
  const [a, b, c] = apps;
  const file = fileOf(cluster.node(0).spec);
  const logs = (pattern: RegExp) => until(String(pattern), () => pattern.exec(cluster.output(0)));

  await t.test('a sidecar reports a table without a primary key', async () => {
    await logs(/The rows of keyless are not replicated: the table has no primary key/);
  });
  await t.test('a second sidecar on the file is rejected, even via a symlink', async () => {
    symlinkSync(file, `${file}.link`);
    const { code, stderr } = await runProgram(['sidecar', '--db', `${file}.link`]);
    assert.deepEqual([code, /another sidecar replicates this file/.test(stderr)], [1, true]);
  });
  await t.test('a sidecar waits while the application holds the write lock', async () => {
    a.exec('BEGIN IMMEDIATE; INSERT INTO t VALUES (1, 0)');
    const end = performance.now() + LOCK_MS;
    b.exec('INSERT INTO t VALUES (2, 0)');
    await shows(c, 'SELECT id FROM t', '2');
    await statusWhen(
      cluster.url(0),
      ({ error }) => error.includes('holds the write lock') && performance.now() > end,
    );
    a.exec('COMMIT');
    for (const app of apps) await shows(app, 'SELECT id FROM t', '1,2');
  });
  await t.test('the command suggested in the log resumes a dropped table', async () => {
    a.exec('DROP TABLE t');
    const [, command = ''] = await logs(/dropped locally.* run quorlite (.*?) with --keep/);
    const ready = await fetch(`${cluster.url(0)}/readyz`);
    assert.match(
      `${ready.status} ${await ready.text()}`,
      /^503 .*sidecar not ok: Replication of t/s,
    );
    const doctor = await runProgram(['doctor', 'cluster', cluster.url(1)]);
    assert.match(
      `${doctor.code} ${doctor.stdout}`,
      /^1 .*error +sidecar +n1: Replication of t is/s,
    );
    const plan = await runProgram([...command.split(' '), '--dry-run']);
    assert.match(plan.stdout, /--keep local: t is dropped on all nodes, with about 2 row/);
    const { stdout } = await runProgram([...command.split(' '), '--keep', 'cluster']);
    assert.equal(stdout, 'Resumed t\n');
    await shows(a, 'SELECT id FROM t', '1,2');
  });
  await t.test('the application can write without a majority, and lag is reported', async () => {
    await machines.converged();
    await cluster.kill(1, 2);
    a.exec('INSERT INTO t VALUES (3, 0)');
    await statusWhen(cluster.url(0), (now) => now.pending_rows === 1 && now.lag_ms > 0);
    const metrics = await (await fetch(`${cluster.url(0)}/metrics`)).text();
    assert.ok(Number(/^quorlite_sidecar_lag_seconds (.*)/m.exec(metrics)?.[1]) > 0);
    await cluster.restart(1);
    await shows(b, 'SELECT id FROM t', '1,2,3');
  });
  await t.test('rows with NULL in their key are a loss', async () => {
    a.exec(`BEGIN IMMEDIATE; CREATE TABLE holes (id PRIMARY KEY);
      INSERT INTO holes VALUES (NULL); COMMIT`);
    await logs(/sidecar-loss.*Table holes has rows whose primary key is NULL/);
  });
  await t.test('the report of a table without a key ends with that table', async () => {
    a.exec('DROP TABLE keyless');
    await logs(/sidecar-table-local.*A problem has ended/);
  });
  await t.test('a sidecar exits when its file disappears', async () => {
    renameSync(file, `${file}.old`);
    assert.equal((await cluster.node(0).exited())?.code, 70);
    await logs(/was deleted or replaced. Start the sidecar again/);
  });
});
