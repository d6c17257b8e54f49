// node bench/aged.ts [--databases 30] [--megabytes 8] [--volumes 0] [--against COMMIT]: the memory
// of three built nodes with --memory 512MiB, whose databases of 200 kB stay in use until each has
// had those changes. They are files in --volumes, or else written by SQL clients. It needs root.

import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setImmediate } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { checkout } from '../scripts/release/checkout.ts';
import { ROOT } from '../scripts/root.ts';
import { must } from '../src/base/pure/assert.ts';
import { inTurns, secondsSince, TenantCluster } from './tenant-cluster.ts';
import { isolate, sum } from './volume/processes.ts';
import { outputOf, startServer, untilLogged } from './volume/testbed/programs.ts';

const MIB = 1_048_576;
const LIMIT_MIB = 64;
const FLAGS = { memory: '512MiB', 'election-timeout': '3s' };
const COMMIT_BYTES = 64_000;
const SAMPLES = 10;
const FILL = `CREATE TABLE note AS WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n LIMIT 48)
  SELECT i, zeroblob(4000) AS body FROM n`;

/** Runs a statement on one of the databases. Returns false if it was refused. */
type Execute = (database: number, sql: string) => Promise<boolean>;

const { values } = parseArgs({
  options: {
    databases: { type: 'string', default: '30' },
    megabytes: { type: 'string', default: '8' },
    volumes: { type: 'string', default: '0' },
    against: { type: 'string' },
  },
});
const count = Number(values.databases);
const volumes = Number(values.volumes);
const rounds = Math.ceil((Number(values.megabytes) * 1e6) / COMMIT_BYTES);
const earlier = values.against === undefined ? null : await checkout(values.against);
isolate();
if (!(await measure('this', ROOT))) process.exitCode = 1;
if (earlier !== null) await measure(String(values.against), earlier);

/** Returns whether the nodes have kept the limit, and refused nothing. */
async function measure(name: string, root: string): Promise<boolean> {
  await using stack = new AsyncDisposableStack();
  const cluster = stack.use(await TenantCluster.start(FLAGS, root));
  const execute = await (volumes === 0 ? createTenants(cluster) : createFiles(stack, cluster));
  await inTurns(count, 8, (at) => execute(at, FILL));
  const startedMs = performance.now();
  const cpuMs = cluster.cpuMs();
  let peaks = [0, 0, 0];
  let refused = 0;
  for (let left = rounds - 1; left >= 0; left--) {
    const update = `UPDATE note SET body = randomblob(4000) WHERE i % 3 = ${left % 3}`;
    await inTurns(count, 8, async (at) => (await execute(at, update)) || refused++);
    for (const url of cluster.urls) if (!(await post(`${url}/db/query`, 'SELECT 1'))) refused++;
    if (left % Math.ceil(rounds / SAMPLES) > 0) continue;
    peaks = await Promise.all(
      peaks.map(async (peak, at) => Math.max(peak, await mibOf(cluster, at))),
    );
  }
  const cpu = `${((cluster.cpuMs() - cpuMs) / 1000).toFixed(0)} s of CPU`;
  const checkpoints = sum(await cluster.series(2, 'quorlite_checkpoints_total'));
  console.log(`${name}: ${secondsSince(startedMs)}, ${cpu}, ${refused} refused`);
  console.log(`  logs and pages at most: ${peaks.join(', ')} MiB`);
  console.log(`  resident at most: ${cluster.memory('VmHWM').join(', ')} MiB`);
  console.log(`  the third node: ${checkpoints} checkpoints, ${cluster.writtenMib(2)} MiB written`);
  await cluster.kill(2);
  await cluster.restart(2);
  const replayed = await mibOf(cluster, 2);
  console.log(`  after its restart: ${replayed} MiB, ${cluster.memory('VmHWM')[2]} resident`);
  return refused === 0 && Math.max(replayed, ...peaks) <= LIMIT_MIB;
}

/** Release 0.7 shows no pages, and the logs of only some databases, which stand for all. */
async function mibOf(cluster: TenantCluster, at: number): Promise<number> {
  const peaks = await cluster.series(at, 'quorlite_write_memory_peak_bytes');
  const logs = await cluster.series(at, 'quorlite_log_bytes');
  const [awake = 0] = await cluster.series(at, 'quorlite_databases');
  const bytes = peaks.length > 0 ? sum(peaks) : (sum(logs) * awake) / logs.length;
  return Math.ceil((10 * bytes) / MIB) / 10;
}

async function createTenants(cluster: TenantCluster): Promise<Execute> {
  await inTurns(count, 8, (at) => cluster.client(0).databases.create(`tenant${at}`));
  return (at, sql) => post(`${cluster.urls[0]}/db/execute?db=tenant${at}`, sql);
}

/** The SDK would hide a refusal by trying again. */
async function post(url: string, sql: string): Promise<boolean> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify([sql]) });
  return !(await response.text()).includes('"error"') && response.ok;
}

async function createFiles(stack: AsyncDisposableStack, cluster: TenantCluster): Promise<Execute> {
  const cli = [process.execPath, cluster.script, 'volume'];
  const folderOf = (at: number): string => `${cluster.root}-volume-${at}`;
  await inTurns(volumes, 2, async (at) => {
    await outputOf(...cli, 'create', `v${at}`, '--url', String(cluster.urls[0]));
    const mount = ['mount', `v${at}`, folderOf(at), '--data', `${cluster.root}/n0`];
    const hold = ['sh', '-c', 'echo holding >&2; exec sleep 86400'];
    await untilLogged(startServer(stack, [...cli, ...mount, '--', ...hold]), 'holding');
  });
  const files = Array.from({ length: count }, (_, at) => {
    const file = stack.use(new DatabaseSync(join(folderOf(at % volumes), `${at}.db`)));
    file.exec('PRAGMA journal_mode = WAL');
    return file;
  });
  return async (at, sql) => {
    must(files[at], () => `No file ${at}`).exec(sql);
    // Lets `fetch` notice the connections that the nodes have closed.
    return await setImmediate(true);
  };
}
