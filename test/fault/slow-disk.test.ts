// Tier: long

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';

import { until } from '../cluster/nodes.ts';
import { Program } from '../cluster/program.ts';
import { ELECTION_MS, FaultCluster, stableSpecs } from './cluster.ts';
import { CLOUD_MS, HANG_MS, SlowDisks } from './slow-disks.ts';
import { ask, isAcknowledged, numberIn, read, send, write } from './sql.ts';

const skip = process.platform === 'linux' ? false : 'needs LD_PRELOAD';
const INSERT = 'INSERT INTO t VALUES (1)';

async function start(context: TestContext): Promise<{ cluster: FaultCluster; disks: SlowDisks }> {
  const directory = mkdtempSync(join(tmpdir(), 'quorlite-disks-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const disks = new SlowDisks(directory);
  const cluster = await FaultCluster.start(async (data) =>
    (await stableSpecs(data)).map((spec, at) => ({ ...spec, prefix: disks.prefix(at) })),
  );
  context.after(() => cluster[Symbol.asyncDispose]());
  for (const at of cluster.others()) disks.set(at, CLOUD_MS);
  await ask(cluster.url(0), 'execute?', 'CREATE TABLE t (n)');
  await cluster.ready();
  return { cluster, disks };
}

test('a leader whose disk hangs hands over, says so, and returns', { skip }, async (context) => {
  const { cluster, disks } = await start(context);
  const { at } = await cluster.leader();
  const url = cluster.url(at);
  disks.set(at, HANG_MS);
  const hungAt = performance.now();
  await until('a write', async () => isAcknowledged(await write(url, [INSERT], 25_000)) || null);
  const timeouts = (performance.now() - hungAt) / ELECTION_MS;
  context.diagnostic(`Writes resumed after ${timeouts.toFixed(2)} election timeouts`);
  assert.notEqual((await cluster.leader()).at, at);
  await ask(url, 'execute?', 'INSERT INTO t VALUES (42)');
  assert.equal(numberIn(await read(url, 'linearizable', 'SELECT max(n) FROM t')), 42);
  assert.equal(await ask(url, 'query?level=none&freshness=10s', 'SELECT max(n) FROM t'), 42);

  const ready = await send(`${url}/readyz`, null, 10_000);
  assert.equal(ready.status, 503);
  assert.match(ready.text, /store not ready: the disk of this node hangs/);
  assert.match((await send(`${url}/metrics`, null, 10_000)).text, /^quorlite_disk_sick 1$/m);
  const { stdout } = await new Program(['status', '--url', url], '').ended();
  assert.match(stdout, new RegExp(`^error +n${at + 1}: The disk hangs`, 'm'));
  assert.match(cluster.output(at), /The disk hangs or is far slower/);

  disks.set(at, 0);
  await cluster.ready();
  assert.equal(numberIn(await read(url, 'none', 'SELECT max(n) FROM t')), 42);
});

test('when all disks are slow, the leader stays and all are ready', { skip }, async (context) => {
  const { cluster, disks } = await start(context);
  const before = await cluster.leader();
  // One disk with such syncs would count as hung.
  for (const at of cluster.others()) disks.set(at, 4 * ELECTION_MS);
  const written = write(cluster.url(before.at), [INSERT], 60_000);
  do {
    for (const url of cluster.urls)
      assert.equal((await send(`${url}/readyz`, null, 10_000)).status, 200);
  } while ((await Promise.race([written, pause(500, null)])) === null);
  assert.ok(isAcknowledged(await written));
  assert.deepEqual(await cluster.leader(), before);
});
