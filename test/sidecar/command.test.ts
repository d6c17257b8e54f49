// Tier: long

// `quorlite sidecar -- COMMAND`, with real processes.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { until } from '../cluster/nodes.ts';
import { MAIN } from '../cluster/program.ts';
import { FaultCluster, stableSpecs } from '../fault/cluster.ts';
import { rowsOf } from './content.ts';
import { activeOf, fileOf, Machines, openApp, shows, statusWhen, TIMEOUT_MS } from './machines.ts';

/** Notes its start and its graceful end. */
const APPLICATION = `
  const db = new (require('node:sqlite').DatabaseSync)(process.argv[1], { timeout: 30000 });
  const note = (what) => db.prepare('INSERT INTO users (name) VALUES (?)').run(what);
  process.on('SIGTERM', () => (note('end'), process.exit(0)));
  db.exec('CREATE TABLE IF NOT EXISTS users (id INTEGER PRIMARY KEY, name)');
  note('start');
  setInterval(() => {}, 1000);`;

const NAMES = 'SELECT name FROM users';

function quorlite(...args: readonly string[]): { status: number | null; text: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args], {
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  });
  return { status, text: stdout + stderr };
}

test('one node runs the command; what it has not sent when it dies is saved', async () => {
  const cluster = await FaultCluster.start(async (directory) =>
    (await stableSpecs(directory)).map((spec) => {
      const command = ['--', process.execPath, '-e', APPLICATION, fileOf(spec)];
      return {
        ...spec,
        command: 'sidecar',
        args: [...spec.args, '--db', fileOf(spec), ...command],
      };
    }),
  );
  await using machines = new Machines(cluster);
  const everywhere = async (names: string): Promise<void> => {
    for (const app of machines.apps) await shows(app, NAMES, names);
  };
  await everywhere('start');
  const first = await activeOf(cluster);
  await cluster.node(first).stop(TIMEOUT_MS);
  await activeOf(cluster);
  await cluster.restart(first);
  await everywhere('start,end,start');

  const failed = await activeOf(cluster);
  const [path, others] = [fileOf(cluster.node(failed).spec), cluster.others(failed)];
  await cluster.kill(failed);
  machines.apps[failed]?.exec("INSERT INTO users (name) VALUES ('guest')");
  for (const at of others)
    await shows(machines.apps[at] ?? assert.fail(), 'SELECT max(id) FROM users', '4');
  await cluster.restart(failed);
  await everywhere('start,end,start,start');
  assert.match(
    quorlite('sidecar-conflicts', '--db', path).text,
    /unsent: this row was written here.*\n {2}\{"id":4,"name":"guest"\}\n1 conflict/,
  );
  await until('a warning', () => cluster.output(failed).includes('Saved 1 conflict') || null);
  for (const at of others) await statusWhen(cluster.url(at), ({ conflicts }) => conflicts === 0);

  machines.apps[failed]?.exec("UPDATE users SET name = 'stray' WHERE id = 1");
  await statusWhen(cluster.url(failed), (now) => now.conflicts === 2 && now.role === 'standby');
  await everywhere('start,end,start,start');

  for (const order of ['stop', 'move', 'start']) {
    const url = `${cluster.url(failed)}/application/${order}?timeout=2m`;
    const response = await fetch(url, { method: 'POST' });
    assert.equal(response.status, 200, await response.text());
  }
  await everywhere('start,end,start,start,end,start');
});

test('a single node keeps what was written while it was stopped, and has the exit code', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-command-'));
  const path = join(folder.path, 'app.db');
  const node = ['sidecar', '--db', path, '--data', join(folder.path, 'data')];
  node.push('--http', '127.0.0.1:0', '--peer', '127.0.0.1:0');
  const run = (end: string, ...options: readonly string[]): ReturnType<typeof quorlite> =>
    quorlite(...node, ...options, '--', process.execPath, '-e', `${APPLICATION}; ${end}`, path);
  assert.equal(run('process.exit(0)').status, 0);
  using app = openApp(path);
  app.exec("ALTER TABLE users ADD mail; INSERT INTO users (name) VALUES ('between')");
  assert.equal(run('process.exit(7)', '--restarts', '1').status, 7);
  assert.equal(String(rowsOf(app, NAMES)), 'start,between,start,start');
  assert.match(quorlite('sidecar', '--db', path, '--cleanup').text, /0 unsent change\(s\), 0 conf/);
  assert.match(run('', '--shards', '2').text, /--shards is for sidecars that all write/);
});
