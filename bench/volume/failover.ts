// npm run build && node bench/volume/failover.ts [--volumes 30] [--against COMMIT] [--rounds 2]
//   [--end kill|stop] [--round-trip 2] [--sync 2]
// Ends the machine that holds all volumes, and measures the time until each has its first commit
// on one of the two others. `stop` is a planned handover. Each round reverses the order of the
// builds. It needs root and `sqlite3`.

import assert from 'node:assert/strict';
import { dirname, isAbsolute, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import { NODE_DEFAULTS } from '../../src/node/defaults.ts';
import { readMountTable } from '../../src/process/mount-table.ts';
import { processesOf } from '../../src/process/processes.ts';
import { run } from '../../test/fault/isolated.ts';
import { median } from '../statistics.ts';
import type { Program } from '../systems/program.ts';
import { cpuOf, cpuOfNamespace, signalAll, sum } from './processes.ts';
import { TestbedNodes } from './testbed/nodes.ts';
import { startServer, untilLogged } from './testbed/programs.ts';
import { DELAY_OPTIONS, Testbed } from './testbed/testbed.ts';

/** Adds a row, and prints the number of rows and the time. */
const APPLICATION = `sqlite3 "$0/app.db" "PRAGMA journal_mode = WAL; BEGIN;
    CREATE TABLE IF NOT EXISTS t (v); INSERT INTO t VALUES (1); COMMIT;
    SELECT 'committed', count(*), (julianday() - 2440587.5) * 86400000 FROM t" >&2
  exec sleep 86400`;

/** The pause between the holder's last commit and its end. */
const SETTLE_MS = 13_000;

const { values } = parseArgs({
  options: {
    ...DELAY_OPTIONS,
    volumes: { type: 'string', default: '30' },
    against: { type: 'string' },
    rounds: { type: 'string', default: '2' },
    end: { type: 'string', default: 'kill' },
  },
});
assert.ok(['kill', 'stop'].includes(values.end), '--end must be kill or stop');
const builds = [{ name: 'this tree', root: ROOT }];
if (values.against !== undefined) {
  const name = values.against;
  builds.push({ name, root: isAbsolute(name) ? name : await checkout(name) });
}
const testbed = Testbed.enter(values);
const volumes = Array.from({ length: Number(values.volumes) }, (_, at) => `v${at}`);
for (let round = 0; round < Number(values.rounds); round++) {
  for (const { name, root } of builds) console.log(`${name}: ${await measure(root)}`);
  builds.reverse();
}

async function measure(root: string): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const flags = [`--election-timeout=${NODE_DEFAULTS.electionTimeoutMs}ms`];
  const nodes = await TestbedNodes.start(stack, testbed, { root, flags });
  const mount = async (volume: string, at: number, awaited: string): Promise<Program> => {
    const data = must(nodes.stores[at], () => `There is no node ${at}`);
    const folder = join(dirname(data), volume);
    const cli = [process.execPath, join(root, 'dist/cli/main.js')];
    const words = ['volume', 'mount', volume, folder, '--data', data, '--wait'];
    const command = startServer(stack, [...cli, ...words, '--', 'sh', '-ec', APPLICATION, folder]);
    await untilLogged(command, awaited);
    return command;
  };
  const earlier = new Set(readMountTable('self').map(({ point }) => point));
  const holders = await forEachVolume(async (volume) => {
    await create(nodes, volume);
    return await mount(volume, 0, 'committed|1|');
  });
  const settled = delay(SETTLE_MS);
  const standbys = await forEachVolume((volume, at) => mount(volume, 1 + (at % 2), 'in use'));
  await settled;
  const figures = await failOver(nodes, { holders, standbys });
  killAll([process.pid]);
  for (const { point } of readMountTable('self').reverse())
    if (!earlier.has(point)) run('umount', '--lazy', '--no-canonicalize', point);
  return figures;
}

async function failOver(
  nodes: TestbedNodes,
  { holders, standbys }: Readonly<Record<'holders' | 'standbys', readonly Program[]>>,
): Promise<string> {
  const cpuOfSurvivors = (): number => sum(nodes.pids.slice(1).map(cpuOf)) / 1e6;
  const before = { all: cpuOfNamespace(), nodes: cpuOfSurvivors() };
  const endedAt = Date.now();
  if (values.end === 'kill') killAll([nodes.holderPid, ...holders.map(({ pid }) => pid)]);
  else process.kill(nodes.holderPid, 'SIGTERM');
  const seconds = [];
  for (const standby of standbys) {
    await untilLogged(standby, 'committed|');
    const [, rows, time] = /committed\|(\d+)\|(\d+)/.exec(standby.lastLines.join('\n')) ?? [];
    assert.equal(rows, '2');
    seconds.push((Number(time) - endedAt) / 1000);
  }
  const figures = {
    first: Math.min(...seconds),
    median: must(median(seconds), () => 'No volume was measured'),
    last: Math.max(...seconds),
    CPU: cpuOfNamespace() - before.all,
    'of which the two nodes': cpuOfSurvivors() - before.nodes,
  };
  return Object.entries(figures)
    .map(([name, value]) => `${name} ${value.toFixed(2)} s`)
    .join(', ');
}

async function create({ url }: TestbedNodes, volume: string): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const body = JSON.stringify({ volume });
  const response = await fetch(`${url}/volumes/create`, { method: 'POST', headers, body });
  assert.ok(response.ok, await response.text());
}

/** Starts three at a time. */
async function forEachVolume(
  start: (volume: string, at: number) => Promise<Program>,
): Promise<Program[]> {
  const programs: Program[] = [];
  const left = volumes.entries();
  const work = async (): Promise<void> => {
    for (const [at, volume] of left) programs.push(await start(volume, at));
  };
  await Promise.all([work(), work(), work()]);
  return programs;
}

/** Stops them all first, so that no watchdog cleans up on the cores of the survivors. */
function killAll(roots: readonly number[]): void {
  const pids = new Set(roots.flatMap((pid) => [...processesOf(pid)]));
  pids.delete(process.pid);
  signalAll(pids, 'SIGSTOP');
  signalAll(pids, 'SIGKILL');
}
