// node bench/tenants.ts [COUNT] [PART…]: a database for each of COUNT tenants on three nodes of the
// built package, with history and an archive. The parts are growth, idle, reads, outage, fairness,
// redundancy and migrate.

import { mkdirSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { median } from './statistics.ts';
import { inTurns, rateOf, secondsSince, TenantCluster } from './tenant-cluster.ts';
import { readLightly, sharesOf } from './tenant-reads.ts';

const FEW = 100;
const SAMPLES = 60;
/** As many as a node keeps awake. */
const READ_TENANTS_MAX = 1000;
const WRITERS = 200;
const LOAD_MS = 10_000;
const IDLE_MS = 30_000;
/** V8 returns unused memory to the system only after a quiet time. */
const SETTLE_MS = 110_000;
const TABLE = 'CREATE TABLE note (id INTEGER PRIMARY KEY, body TEXT)';
const INSERT = "INSERT INTO note (body) VALUES ('a value of ordinary length')";
const ENDLESS = 'WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n';
const LARGE = `WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 20000)
  INSERT OR REPLACE INTO note SELECT i, hex(randomblob(100)) FROM n`;

const PARTS: Readonly<Record<string, () => Promise<void>>> = {
  idle,
  reads,
  outage,
  fairness,
  redundancy,
  migrate,
};

const [given = '10000', ...parts] = process.argv.slice(2);
const count = Number(given);
const nameOf = (at: number): string => `tenant${at}`;

await using cluster = await TenantCluster.start();
if (parts.length === 0 || parts.includes('growth')) await growth();
else await grow(0, count);
for (const part of parts.length === 0 ? Object.keys(PARTS) : parts) await PARTS[part]?.();

async function growth(): Promise<void> {
  await grow(0, FEW);
  // The first round only warms the nodes up.
  await costs('warm', FEW - SAMPLES);
  const few = await costs('few', FEW - SAMPLES);
  await grow(FEW, count);
  const many = await costs('many', count - SAMPLES);
  for (const [name, { ms, cpuMs }] of many) {
    const before = few.get(name) ?? { ms: NaN, cpuMs: NaN };
    const both = (a: number, b: number): string =>
      `${a.toFixed(1)} ms, and ${b.toFixed(1)} with ${FEW}`;
    console.log(`${name}: ${both(ms, before.ms)}; CPU of all nodes ${both(cpuMs, before.cpuMs)}`);
  }
}

async function grow(from: number, to: number): Promise<void> {
  const [startedMs, cpuMs] = [performance.now(), cluster.cpuMs()];
  await inTurns(to - from, 8, async (at) => {
    const db = cluster.client(at);
    await db.databases.create(nameOf(from + at));
    await db.database(nameOf(from + at)).execute(TABLE);
  });
  const each = (cluster.cpuMs() - cpuMs) / (to - from);
  const taken = `${secondsSince(startedMs)}, ${each.toFixed(1)} ms of CPU each`;
  console.log(`${to} tenants after ${taken}; MiB at most: ${cluster.memory('VmHWM').join(', ')}`);
}

/** Measures on sleeping databases, from the tenant `first` on. */
async function costs(round: string, first: number): Promise<Map<string, Cost>> {
  const db = cluster.client(0);
  const steps: Record<string, (at: number) => Promise<unknown>> = {
    create: (at) => db.databases.create(`${round}${at}`),
    settings: (at) => db.databases.configure(`${round}${at}`, { historyMs: 7_200_000 }),
    'first query': (at) => db.database(nameOf(first + at)).query('SELECT * FROM note'),
  };
  const found = new Map<string, Cost>();
  for (const [name, step] of Object.entries(steps)) {
    await cluster.asleep();
    const [times, cpuMs] = [[] as number[], cluster.cpuMs()];
    for (let at = 0; at < SAMPLES; at++) times.push(await timeOf(() => step(at)));
    found.set(name, { ms: median(times) ?? NaN, cpuMs: (cluster.cpuMs() - cpuMs) / SAMPLES });
  }
  return found;
}

interface Cost {
  readonly ms: number;
  readonly cpuMs: number;
}

async function idle(): Promise<void> {
  await cluster.kill(2);
  const ms = await timeOf(async () => {
    await cluster.restart(2);
    await cluster.client(2).database(nameOf(0)).query('SELECT * FROM note');
  });
  console.log(`the third node, killed, serves ${(ms / 1000).toFixed(1)} s after its start`);
  await cluster.asleep();
  await delay(SETTLE_MS);
  const cores = await sharesOf(cluster, IDLE_MS);
  console.log(`idle: ${cores} % of a core; ${cluster.memory().join(', ')} MiB`);
}

async function redundancy(): Promise<void> {
  const report = (): Promise<unknown> => cluster.client(0).cluster.redundancy({ limit: 1 });
  await cluster.asleep();
  await report();
  const cpuMs = cluster.cpuMs();
  await inTurns(SAMPLES, 1, report);
  const each = (cluster.cpuMs() - cpuMs) / SAMPLES;
  console.log(`a report on redundancy: ${each.toFixed(1)} ms of CPU on all nodes together`);
}

function reads(): Promise<void> {
  const length = Math.min(count, READ_TENANTS_MAX);
  const names = Array.from({ length }, (_, at) => nameOf(at));
  return readLightly(cluster, names);
}

async function outage(): Promise<void> {
  const leader = await cluster.leaderOf('main');
  const [other, away] = [(leader + 1) % 3, (leader + 2) % 3];
  const touched = Math.ceil(count / 2);
  await cluster.kill(away);
  let startedMs = performance.now();
  await inTurns(touched, 16, (at) =>
    cluster
      .client(at % 2 === 0 ? leader : other)
      .database(nameOf(at))
      .execute(INSERT),
  );
  console.log(`with a node down, ${touched} tenants wrote in ${secondsSince(startedMs)}`);
  startedMs = performance.now();
  await cluster.asleep();
  console.log(`they sleep ${secondsSince(startedMs)} later`);
  const db = cluster.client(leader);
  await db.execute(TABLE);
  const term = await cluster.termOf('main');
  const writes = { made: 0, failed: 0 };
  startedMs = performance.now();
  await cluster.restart(away);
  while (!(await cluster.isCurrent(away)))
    for (let at = 0; at < 20; at++, await delay(50))
      await db.execute(INSERT).then(
        () => writes.made++,
        () => writes.failed++,
      );
  const elections = (await cluster.termOf('main')) - term;
  const failures = `${writes.failed} writes failed and ${writes.made} succeeded`;
  const meanwhile = `${elections} elections in main, ${failures}`;
  console.log(`the node has caught up ${secondsSince(startedMs)} after its start: ${meanwhile}`);
}

async function fairness(): Promise<void> {
  const db = cluster.client(0);
  const write = (name: string): Promise<unknown> => db.database(name).execute(INSERT);
  await cluster.asleep();
  const one = await rateOf(WRITERS, LOAD_MS, () => write(nameOf(0)));
  const all = await rateOf(WRITERS, LOAD_MS, (at) => write(nameOf(at % count)));
  const single = `one database ${one.toFixed(0)}`;
  console.log(`${WRITERS} tenants make ${all.toFixed(0)} writes a second, and ${single}`);
  await cluster.asleep();
  const p99 = async (): Promise<number> => {
    const times: number[] = [];
    const use = (): Promise<unknown> =>
      write(nameOf(1)).then(() => db.database(nameOf(1)).query('SELECT max(id) FROM note'));
    for (const end = performance.now() + LOAD_MS; performance.now() < end; await delay(5))
      times.push(await timeOf(use));
    return times.sort((a, b) => a - b)[Math.floor(times.length * 0.99)] ?? NaN;
  };
  const alone = await p99();
  const noisy = db.database(nameOf(2));
  const endless = (): Promise<unknown> =>
    noisy.query(ENDLESS, [], { timeoutMs: 3000 }).catch(() => {});
  const noises = {
    'endless queries': endless,
    'those and large writes': (at: number) => (at === 0 ? noisy.execute(LARGE) : endless()),
  };
  for (const [name, step] of Object.entries(noises)) {
    const [beside] = await Promise.all([p99(), rateOf(4, LOAD_MS, step)]);
    const times = `and ${alone.toFixed(1)} ms without it`;
    console.log(`p99 beside a tenant with ${name}: ${beside.toFixed(1)} ms, ${times}`);
  }
}

async function migrate(): Promise<void> {
  const folder = `${cluster.root}/migrations`;
  mkdirSync(folder);
  writeFileSync(
    `${folder}/1-applied.sql`,
    'CREATE TABLE IF NOT EXISTS applied (a);\nINSERT INTO applied VALUES (1);',
  );
  await cluster.asleep();
  const victim = await cluster.leaderOf('main');
  const db = cluster.client();
  let killing: Promise<void> | undefined;
  const onProgress = ({ done }: { readonly done: number }): void => {
    if (done >= count / 2) killing ??= cluster.kill(victim).then(() => cluster.restart(victim));
  };
  const startedMs = performance.now();
  const { failed } = await db.databases.migrate(folder, { match: 'tenant*', onProgress });
  const taken = secondsSince(startedMs);
  await killing;
  let wrong = 0;
  await inTurns(count, 16, async (at) => {
    const rows = await db.database(nameOf(at)).query('SELECT a FROM applied');
    wrong += Number(rows.length !== 1);
  });
  console.log(`migrated in ${taken}, through a kill: ${failed.length} failed, ${wrong} not once`);
}

async function timeOf(run: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await run();
  return performance.now() - startedMs;
}
