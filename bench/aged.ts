// node bench/aged.ts [--databases 30] [--megabytes 8] [--volumes 0] [--against COMMIT]: the memory
// of three built nodes with --memory 512MiB, whose databases of 200 kB stay in use until each has
// had those changes. They are files in --volumes, or else written by SQL clients. It needs root.

import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setImmediate, setTimeout as delay } from 'node:timers/promises';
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
const WRITERS = 30;
const UPDATE = 'UPDATE note SET body = randomblob(4000) WHERE i <= 32';
const COMMIT_BYTES = 128_000;
/** Each database gets its commits in this many bursts. A client reads it meanwhile. */
const ROUNDS = 2;
const READ_PAUSE_MS = 300;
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
const commits = Math.ceil((Number(values.megabytes) * 1e6) / COMMIT_BYTES / ROUNDS);
const earlier = values.against === undefined ? null : await checkout(values.against);
isolate();
if (!(await measure('this', ROOT))) process.exitCode = 1;
if (earlier !== null) await measure(String(values.against), earlier);

/** Returns whether the nodes have kept the limit, and refused nothing. */
async function measure(name: string, root: string): Promise<boolean> {
  await using stack = new AsyncDisposableStack();
  const cluster = stack.use(await TenantCluster.start(FLAGS, root));
  const execute = await (volumes === 0 ? createTenants(cluster) : createFiles(stack, cluster));
  const startedMs = performance.now();
  const cpuMs = cluster.cpuMs();
  const { refused, peaks } = await age(cluster, execute);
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

async function age(cluster: TenantCluster, execute: Execute) {
  const found = { refused: 0, peaks: [0, 0, 0], isDone: false };
  const note = (isTaken: boolean): void => void (found.refused += Number(!isTaken));
  const reads = cluster.urls.map((url) => `${url}/db/query?level=none`);
  const read = async (): Promise<void> => {
    for (; !found.isDone; await delay(READ_PAUSE_MS))
      await inTurns(reads.length, 64, (at) => post(String(reads[at]), 'SELECT 1').then(note));
  };
  const reading = read();
  for (let round = 0; round < ROUNDS; round++) {
    await inTurns(count, WRITERS, async (at) => {
      if (round === 0) note(await execute(at, FILL));
      if (round === 0 && volumes === 0) reads.push(`${reads[0]}&db=tenant${at}`);
      for (let commit = 0; commit < commits; commit++) note(await execute(at, UPDATE));
    });
    for (const [at, peak] of found.peaks.entries())
      found.peaks[at] = Math.max(peak, await mibOf(cluster, at));
  }
  found.isDone = true;
  await reading;
  return found;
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
  const answer = await response.text();
  const isTaken = response.ok && !answer.includes('"error"');
  if (!isTaken) console.error(`Refused with ${response.status}: ${answer.slice(0, 200)}`);
  return isTaken;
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
    // Lets the reads go on.
    return await setImmediate(true);
  };
}
