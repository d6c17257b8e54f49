// Tier: long

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { open } from '../../src/index.ts';
import { Sidecar } from '../../src/programs/sidecar/sidecar.ts';
import { Exposition } from '../../src/server/metrics/exposition.ts';
import { METRICS } from '../../src/server/metrics/table.ts';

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

test('a node and a sidecar export each metric of the table once', async () => {
  const own = new Exposition();
  new Sidecar({ ...SIDECAR, path: join(directory, 'app.db') }, silentLogger).writeMetrics(own);
  const declared = `${await get('/metrics')}${own.text}`.match(/(?<=^# TYPE )\w+/gm);
  assert.deepEqual(declared?.sort(), Object.keys(METRICS).sort());
});

test('the alerts and the dashboard use only existing metrics', async () => {
  const names = new Set(Object.keys(METRICS));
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
