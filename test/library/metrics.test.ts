// Tier: long

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { findFreePorts } from '../../src/apps/cli/ports.ts';
import { Sidecar } from '../../src/apps/sidecar/sidecar.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { open } from '../../src/index.ts';
import { Exposition } from '../../src/server/metrics/exposition.ts';

const ROOT = new URL('../../', import.meta.url);
const SIDECAR = {
  include: [],
  exclude: [],
  shards: 1,
  sink: null,
  transactionRows: 1,
  keys: null,
  drops: null,
};

const directory = await mkdtemp(join(tmpdir(), 'quorlite-metrics-'));
const [port = 0] = await findFreePorts(1);
const db = await open({ directory, http: { listen: `127.0.0.1:${port}` } });
after(async () => {
  await db.close();
  await rm(directory, { recursive: true });
});

async function get(path: string): Promise<string> {
  return (await fetch(`http://127.0.0.1:${port}${path}`)).text();
}

function read(path: string): Promise<string> {
  return readFile(new URL(path, ROOT), 'utf8');
}

/** Returns each metric's name and its expected table row in docs/monitoring.md. */
async function declared(): Promise<readonly (readonly [name: string, row: string])[]> {
  const found = (await get('/metrics')).matchAll(/^# HELP (\S+) (.*)\n# TYPE \S+ (\w+)$/gm);
  return [...found].map(([, name = '', help, kind]) => [
    name,
    `| \`${name}\` | ${kind} | ${help} |`,
  ]);
}

test('docs/monitoring.md lists exactly the metrics that a node exports', async () => {
  const rows = (await declared()).map(([, row]) => row);
  const documented = (await read('docs/monitoring.md')).match(/^\| `\w+_\w+` \|.*$/gm) ?? [];
  assert(rows.length > 40);
  assert.deepEqual(documented, rows);
});

test('the alerts and the dashboard use only existing metrics', async () => {
  const own = new Exposition();
  new Sidecar({ ...SIDECAR, path: join(directory, 'app.db') }, silentLogger).writeMetrics(own);
  const names = new Set([
    ...(await declared()).map(([name]) => name),
    ...(own.text.match(/\w+/g) ?? []),
  ]);
  for (const path of ['deploy/prometheus/alerts.yaml', 'deploy/grafana/quorlite.json']) {
    const used = (await read(path)).match(/\b(?:quorlite|process|nodejs)_\w+/g) ?? [];
    const unknown = used.filter((name) => !names.has(name.replace(/_(?:bucket|count|sum)$/, '')));
    assert(used.length > 10, path);
    assert.deepEqual(unknown, [], path);
  }
});

test('/metrics has series per database, and unknown paths do not each add one', async () => {
  await db.databases.create('shop');
  await db.database('shop').execute`CREATE TABLE article (name TEXT)`;
  const before = (await get('/metrics')).split('\n').length;
  assert.match(await get('/metrics'), /^quorlite_database_bytes{database="shop"} 8192$/m);
  for (let at = 0; at < 50; at++) await get(`/no/such/path/${at}?db=none${at}`);
  const after = await get('/metrics');
  assert(after.split('\n').length < before + 50, 'each unknown path added a new time series');
  assert.match(after, /^quorlite_http_errors_total{status="404",code=""} 50$/m);
});
