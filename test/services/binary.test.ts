// Tier: service
// Alone: its build deletes `dist`.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempDisposableSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { VERSION } from '../../src/base/pure/version.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { NatsServer } from '../fault/nats.ts';
import { ReflectionClient } from '../grpc/reflection-client.ts';
import { needProgram } from './programs.ts';

needProgram('nats-server', 'apt-get install nats-server');

test('the single executable runs a node and the console without Node', async (t) => {
  using home = mkdtempDisposableSync(join(tmpdir(), 'quorlite-binary-'));
  execFileSync(process.execPath, ['scripts/build-binary.ts'], { cwd: ROOT });
  const binary = join(home.path, 'quorlite');
  copyFileSync(join(ROOT, 'build/quorlite'), binary);
  const options = { cwd: home.path, env: { HOME: home.path, PATH: '', QUORLITE_MACHINE: 'none' } };
  const run = (...args: string[]): string => String(execFileSync(binary, args, options));
  assert.equal(run('--version'), `${VERSION}\n`);
  for (const page of ['volumes.md', 'deploy-run.md']) assert.match(run('help', page), /^# /);
  // A damaged copy is replaced, and a cache that cannot be made is not needed.
  const cache = join(home.path, '.cache/quorlite');
  writeFileSync(join(cache, readdirSync(cache).join(), 'dist/cli/main.js'), '');
  assert.equal(run('--version'), `${VERSION}\n`);
  const env = { CACHE_DIRECTORY: join(binary, 'none') };
  assert.equal(String(execFileSync(binary, ['--version'], { env })), `${VERSION}\n`);
  // systemd joins several entries of CacheDirectory= with colons.
  const first = join(home.path, 'first');
  execFileSync(binary, ['--version'], { env: { CACHE_DIRECTORY: `${first}:${cache}` } });
  assert.deepEqual(readdirSync(first), readdirSync(cache));

  const [http = '', peer = '', grpc = ''] = (await findFreePorts(3)).map((at) => `127.0.0.1:${at}`);
  const node = spawn(binary, ['serve', '--http', http, '--peer', peer, '--grpc', grpc], options);
  t.after(() => node.kill('SIGKILL'));
  await using nats = await NatsServer.start();
  await until('the node', () => fetch(`http://${http}/healthz`).catch(() => null));
  await using db = connect({ nodes: [`http://${http}`], timeoutMs: 60_000 });
  await db.databases.configure('main', { sinks: { out: { url: `${nats.url}/shop` } } });
  writeFileSync(join(home.path, 'loaded.sql'), 'PRAGMA user_version = 7');
  run('load', 'loaded.sql', '--url', `http://${http}`, '--db', 'loaded', '--create');
  assert.deepEqual(await db.database('loaded').get('PRAGMA user_version'), { user_version: 7 });
  // This statement is long enough for a worker thread.
  await db.execute(`CREATE TABLE t AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
    WHERE i < 1000000) SELECT count(*) AS rows FROM n`);
  for await (const { subject } of nats.messages('shop')) if (subject === 'shop.main') break;
  using client = new ReflectionClient(grpc);
  const [answer] = await client.call('proto_raft.Raft/ClientCommand', { query: 'SELECT * FROM t' });
  assert.equal(answer?.['queryResponse'], '1000000\n');
  const page = await fetch(`http://${http}/console/`);
  const [, script = assert.fail()] = /src="(.*?\.js)"/.exec(await page.text()) ?? [];
  assert.equal((await fetch(new URL(script, page.url))).status, 200);
  node.kill('SIGTERM');
  assert.deepEqual(await once(node, 'exit'), [0, null]);
  // The demo starts more copies of the executable.
  assert.match(run('demo', '--seconds', '5'), /lost/);
});
