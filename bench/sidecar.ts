// Measures the overhead of the sidecar's triggers, and how fast changes reach the other nodes.

import { join } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';

import { SystemRandom } from '../src/base/system/system.ts';
import { formatMs, formatNumber, formatRate } from '../src/cli/bench/table.ts';
import { openFile } from '../src/programs/sidecar/file/install.ts';
import { LOG } from '../src/programs/sidecar/file/layout.ts';
import { FileReplica } from '../src/programs/sidecar/replica.ts';
import { activeOf, IDLE_COMMAND, Machines, openApp, statusWhen } from '../test/sidecar/machines.ts';
import { readCpuMicroseconds } from './cpu.ts';
import { median } from './statistics.ts';

const SCHEMA = 'CREATE TABLE item (id INTEGER PRIMARY KEY, name TEXT, amount INTEGER)';
const INSERT = 'INSERT INTO item VALUES (?, ?, ?)';
const TRIGGER_ROUNDS = 21;
const MEASURED_MS = 10_000;

/** How often the active node is killed, and for how long it gets commits before. */
const KILLS = 11;
const BEFORE_KILL_MS = 2000;

/**
 * How long to wait before measuring idle CPU use. During a process's first minute, V8 is still
 * compacting its heaps and startup threads are exiting.
 */
const SETTLE_MS = 70_000;
const IDLE_MS = 30_000;

/** The name of a measurement and its result. */
export type SidecarFigure = readonly [what: string, figure: string];

/** Benchmarks a cluster of three sidecars. With `quick`, the bulk load has a tenth of the rows. */
export async function measureSidecar(
  directory: string,
  quick: boolean,
  signal: AbortSignal,
): Promise<readonly SidecarFigure[]> {
  return [...(await measurePeers(directory, quick, signal)), await measureLoss(signal)];
}

async function measurePeers(
  directory: string,
  quick: boolean,
  signal: AbortSignal,
): Promise<readonly SidecarFigure[]> {
  await using machines = await Machines.start(SCHEMA, []);
  const settledAt = performance.now() + SETTLE_MS;
  const figures = await measureTriggers(directory);
  const cpu = (): number =>
    machines.cluster.nodes.reduce(
      (sum, { pid }) => sum + (readCpuMicroseconds(pid ?? 0) ?? NaN),
      0,
    );
  await delay(Math.max(0, settledAt - performance.now()), null, { signal });
  const before = cpu();
  await delay(IDLE_MS, null, { signal });
  figures.push([
    'idle, three nodes together, % of a core',
    formatNumber((cpu() - before) / IDLE_MS / 10, 1),
  ]);
  for (const rate of [5, 100, 1000, 5000]) {
    const delays = (await measureDelays(machines, rate, signal)).sort((a, b) => a - b);
    const figure = [median(delays), delays[Math.floor(0.99 * delays.length)] ?? null]
      .map(formatMs)
      .join(' / ');
    const reached = formatRate((1000 * delays.length) / MEASURED_MS);
    figures.push([`visible on a peer at ${reached} commits/s, median / p99 ms`, figure]);
  }
  const rows = quick ? 100_000 : 1_000_000;
  const start = performance.now();
  const last = insert(machines.apps[0], { transactions: rows / 1000, rows: 1000 });
  while (machines.apps.some((app) => lastId(app) < last)) await delay(20, null, { signal });
  figures.push([
    `${formatRate(rows)} rows visible everywhere, rows/s`,
    formatRate((1000 * rows) / (performance.now() - start)),
  ]);
  if (
    machines.apps.some((app) => app.prepare('SELECT count(*) AS n FROM item').get()?.['n'] !== last)
  )
    throw new Error('WRONG: some rows did not reach every sidecar');
  return figures;
}

/**
 * Measures how much the sidecar's triggers slow down writes, by alternating between a SQLite file
 * that has them and one that does not. No sidecar runs on these files.
 */
async function measureTriggers(directory: string): Promise<SidecarFigure[]> {
  using plain = openApp(join(directory, 'plain.db'));
  using captured = openApp(join(directory, 'captured.db'));
  for (const app of [plain, captured]) app.exec(SCHEMA);
  using file = openFile(join(directory, 'captured.db'));
  await new FileReplica(file, {
    include: [],
    exclude: [],
    node: 'a',
    random: new SystemRandom(),
    warn: console.warn,
  }).capture();
  return [
    { transactions: 3000, rows: 1 },
    { transactions: 30, rows: 1000 },
  ].map((load) => {
    const time = (app: DatabaseSync): number => {
      const start = performance.now();
      insert(app, load);
      return performance.now() - start;
    };
    const ratios = Array.from({ length: TRIGGER_ROUNDS }, () => {
      file.exec(`DELETE FROM ${LOG}`);
      return time(plain) / time(captured);
    });
    return [
      `${load.rows}-row transactions, rate with triggers / without`,
      formatNumber(median(ratios), 2),
    ];
  });
}

/** Returns the milliseconds from each commit until its row is visible in a peer's file. */
async function measureDelays(
  { apps: [writer, peer] }: Machines,
  rate: number,
  signal: AbortSignal,
): Promise<number[]> {
  const first = lastId(writer);
  const statement = writer.prepare(INSERT);
  const committed: number[] = [];
  const delays: number[] = [];
  const start = performance.now();
  for (
    let ms = 0;
    ms < MEASURED_MS || delays.length < committed.length;
    ms = performance.now() - start
  ) {
    while (ms < MEASURED_MS && committed.length < (ms * rate) / 1000) {
      statement.run(first + committed.length + 1, 'name', 1);
      committed.push(performance.now());
    }
    await delay(1, null, { signal });
    for (const at of committed.slice(delays.length, lastId(peer) - first))
      delays.push(performance.now() - at);
  }
  return delays;
}

/** Kills the active node under commits, and measures the age of the oldest one that is lost. */
export async function measureLoss(signal: AbortSignal): Promise<SidecarFigure> {
  await using machines = await Machines.start(SCHEMA, [], IDLE_COMMAND);
  const { cluster, apps } = machines;
  const appOf = (at: number): DatabaseSync => apps[at] ?? apps[0];
  const windows: number[] = [];
  while (windows.length < KILLS) {
    const at = await activeOf(cluster);
    const [first, start] = [lastId(appOf(at)), performance.now()];
    const committed: number[] = [];
    while (committed.length < BEFORE_KILL_MS) {
      await delay(1, null, { signal });
      for (const due = performance.now() - start; committed.length < due;) {
        insert(appOf(at), { transactions: 1, rows: 1 });
        committed.push(performance.now());
      }
    }
    const killedAt = performance.now();
    await cluster.kill(at);
    const kept = lastId(appOf(await activeOf(cluster))) - first;
    windows.push(killedAt - (committed[kept] ?? killedAt));
    await cluster.restart(at);
    await statusWhen(cluster.url(at), ({ state }) => state === 'replicating');
  }
  return [
    'lost when the active node is killed at 1,000 commits/s, median / longest ms',
    [median(windows), Math.max(...windows)].map(formatMs).join(' / '),
  ];
}

/** Inserts rows and returns the last id. */
function insert(
  app: DatabaseSync,
  { transactions, rows }: { readonly transactions: number; readonly rows: number },
): number {
  const statement = app.prepare(INSERT);
  let id = lastId(app);
  for (let left = transactions; left > 0; left--) {
    if (rows > 1) app.exec('BEGIN IMMEDIATE');
    for (let row = 0; row < rows; row++) statement.run(++id, `item number ${id}`, row);
    if (rows > 1) app.exec('COMMIT');
  }
  return id;
}

function lastId(app: DatabaseSync): number {
  return Number(app.prepare('SELECT max(id) AS id FROM item').get()?.['id']);
}
