// npm run build && node bench/volume/attached.ts [--volumes 30] [--rounds 5] [--idle 30]
// Measures attached volumes on three nodes: memory, idle CPU time and failovers. It needs root.
// With --idle 0, it measures only failovers.
//
// In a failover, all processes of the holder's machine end together, so none of them cleans up on
// the cores of the survivors. A `killed` machine closes its connections. A `silent` one is frozen
// until the failover is over, so that only a timeout reveals it, as after a power cut.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';

import { must } from '../../src/base/pure/assert.ts';
import { NODE_DEFAULTS } from '../../src/node/defaults.ts';
import { readMountTable } from '../../src/process/mount-table.ts';
import { processesOf } from '../../src/process/processes.ts';
import type { Program } from '../../test/cluster/program.ts';
import { Machines } from '../../test/cluster/run/machines.ts';
import { run } from '../../test/fault/isolated.ts';
import { createVolumes, untilReady, volumeCommand } from '../../test/volume/attached-machines.ts';
import { logs } from '../../test/volume/volume-test.ts';
import { median } from '../statistics.ts';
import { cpuOf, isolate, mountProcessOf, signalAll, sum, untilQuiet } from './processes.ts';

const NODES = [0, 1, 2];
const FEW = 5;
const DEATHS = ['killed', 'silent'] as const;

/** The commands that hold volumes on one machine, by volume. */
type Holders = ReadonlyMap<string, Program>;

/** Processes give their memory back within this time. */
const SETTLE_MS = 70_000;

/** Prints when it has the mount, adds a row and a file, and prints the number of rows. */
const APPLICATION = `echo mounted; cd "$0"; head -c 100000 /dev/urandom > upload
  sqlite3 app.db 'PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS t (v);
    INSERT INTO t VALUES (1); SELECT count(*) FROM t'
  echo served; exec sleep 86400`;

isolate();
const { values } = parseArgs({
  options: {
    volumes: { type: 'string', default: '30' },
    rounds: { type: 'string', default: '5' },
    idle: { type: 'string', default: '30' },
  },
});
const volumes = Array.from({ length: Math.max(FEW, Number(values.volumes)) }, (_, at) => `v${at}`);
const starts = new Map<string, number>();
await using machines = await Machines.make(NODES.length);
for (const at of NODES) startNode(at);
await createVolumes(machines, volumes.slice(0, FEW));
const measuresIdle = Number(values.idle) > 0;
if (measuresIdle) await measureMemory();
for (const death of DEATHS) {
  const times = [];
  for (let round = 0; round < Number(values.rounds); round++) {
    const holder = round % NODES.length;
    times.push(await failOver(holder, await serveAll(holder, ['v0']), death));
  }
  await reportFailovers(1, death, times);
}
await createVolumes(machines, volumes.slice(FEW));
if (measuresIdle) await measureIdleCpu();
for (const death of DEATHS) {
  const tookMs = await failOver(0, await serveAll(0, volumes), death);
  await reportFailovers(volumes.length, death, [tookMs]);
}

function startNode(at: number): void {
  machines.start(at, [`--election-timeout=${NODE_DEFAULTS.electionTimeoutMs}ms`], null);
}

function mount(at: number, volume: string): Program {
  return volumeCommand(machines, at, [
    'mount',
    volume,
    volume,
    '--wait',
    '--',
    'sh',
    '-ec',
    APPLICATION,
    volume,
  ]);
}

async function serve(at: number, volume: string): Promise<Program> {
  const program = mount(at, volume);
  await checkRows(program, volume);
  return program;
}

async function serveAll(at: number, names: readonly string[]): Promise<Holders> {
  const programs = new Map<string, Program>();
  for (const volume of names) programs.set(volume, await serve(at, volume));
  return programs;
}

/** Each start must find the rows of all earlier ones. */
async function checkRows(program: Program, volume: string): Promise<void> {
  const [, rows] = await program.prints(/(\d+)\nserved/);
  starts.set(volume, (starts.get(volume) ?? 0) + 1);
  assert.equal(Number(rows), starts.get(volume));
}

async function stopAll(programs: readonly Program[]): Promise<void> {
  for (const program of programs) {
    program.signal('SIGTERM');
    await program.ended();
  }
}

/** No `volume mount` runs meanwhile, as with the plugin. It would take a share of Node's pages. */
async function measureMemory(): Promise<void> {
  const places = volumes
    .slice(0, FEW)
    .map((volume, index) => ({ volume, at: index % NODES.length }));
  for (const { volume, at } of places) {
    await volumeCommand(machines, at, ['mount', volume, volume]).prints(/Mounted/);
    await stopAll([await serve(at, volume)]);
  }
  await delay(SETTLE_MS);
  const nodes = machines.programs.flatMap((node) => node?.pid ?? []);
  const all = nodes.flatMap((node) => [...processesOf(node)]);
  const oneMount = nodes.slice(0, 1).map(mountProcessOf);
  console.log(
    `PSS with ${FEW} idle volumes: ${mibOf(all)} MiB, ` +
      `of which the nodes have ${mibOf(nodes)}, and one mount ${mibOf(oneMount)}`,
  );
  const waiting = mount(1, 'v0');
  await delay(SETTLE_MS);
  console.log(`PSS of a waiting volume mount: ${mibOf([waiting.pid])} MiB`);
  await stopAll([waiting]);
  for (const { volume, at } of places)
    await volumeCommand(machines, at, ['unmount', volume]).prints(/Unmounted/);
}

async function measureIdleCpu(): Promise<void> {
  const unmountedMs = await idleCpuMs();
  const holders = await serveAll(0, volumes);
  const mountedMs = await idleCpuMs();
  const eachMs = (mountedMs - unmountedMs) / volumes.length;
  console.log(
    `idle CPU per second: ${unmountedMs.toFixed(1)} ms without mounts, ` +
      `${mountedMs.toFixed(1)} ms with ${volumes.length}, so ${eachMs.toFixed(2)} ms for each`,
  );
  await stopAll([...holders.values()]);
}

/** Ends a machine. Returns the ms until the other two run the commands of all its volumes. */
async function failOver(
  holder: number,
  held: Holders,
  death: (typeof DEATHS)[number],
): Promise<number> {
  const standbys = new Map<string, Program>();
  for (const [index, volume] of [...held.keys()].entries()) {
    standbys.set(volume, mount((holder + 1 + (index % 2)) % NODES.length, volume));
    await logs(standbys.get(volume), /in use/);
  }
  await Promise.all(NODES.map((at) => untilReady(machines, at)));
  const node = must(machines.programs[holder], () => `Machine ${holder} is down`);
  const pids = new Set([node, ...held.values()].flatMap(({ pid }) => [...processesOf(pid)]));
  const killedAt = performance.now();
  // A watchdog that outlived its node for a moment would start a sweeper.
  signalAll(pids, 'SIGSTOP');
  if (death === 'killed') signalAll(pids, 'SIGKILL');
  await Promise.all(standbys.values().map((standby) => standby.prints(/mounted/)));
  const tookMs = Math.round(performance.now() - killedAt);
  if (death === 'silent') signalAll(pids, 'SIGKILL');
  for (const [volume, standby] of standbys) await checkRows(standby, volume);
  await stopAll([...standbys.values()]);
  await reboot(holder);
  return tookMs;
}

async function reboot(at: number): Promise<void> {
  await machines.kill(at);
  for (const { point } of readMountTable('self').reverse())
    if (point.startsWith(`${machines.path(at)}/`)) run('umount', '-l', point);
  startNode(at);
  await untilReady(machines, at);
}

/** Each volume needs a new mount process, so the baseline starts as many empty Node programs. */
async function reportFailovers(
  count: number,
  death: string,
  times: readonly number[],
): Promise<void> {
  await untilQuiet();
  const startEmpty = (): Promise<unknown> => promisify(execFile)(process.execPath, ['-e', '0']);
  const startedAt = performance.now();
  await Promise.all(Array.from({ length: count }, startEmpty));
  const baselineMs = Math.round(performance.now() - startedAt);
  console.log(
    `failover of ${count} volume(s) from a ${death} machine: ${median(times)} ms ` +
      `(${times.join(', ')}); ${count} × node -e 0: ${baselineMs} ms`,
  );
}

/** Returns the CPU time per second of all nodes, mounts, keepers and commands. */
async function idleCpuMs(): Promise<number> {
  const seconds = Number(values.idle);
  await delay(SETTLE_MS);
  const pids = [...processesOf(process.pid)].filter((pid) => pid !== process.pid);
  const before = sum(pids.map(cpuOf));
  await delay(seconds * 1000);
  return (sum(pids.map(cpuOf)) - before) / 1000 / seconds;
}

function mibOf(pids: readonly number[]): number {
  const kibOf = (pid: number): number =>
    Number(/^Pss: +(\d+)/m.exec(fs.readFileSync(`/proc/${pid}/smaps_rollup`, 'latin1'))?.[1]);
  return Math.round(sum(pids.map(kibOf)) / 1024);
}
