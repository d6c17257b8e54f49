// npm run build && node bench/volume/memory.ts [--upload MB] [--vacuum MB] [--rest S] [--memory B]
// Measures the memory of three nodes and a mount before, during and after a burst. It needs root.

import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';

import { Machines } from '../../test/cluster/run/machines.ts';
import { VolumeCluster } from './cluster.ts';
import { isolate, sum } from './processes.ts';

const { values } = parseArgs({
  options: {
    upload: { type: 'string', default: '1000' },
    vacuum: { type: 'string', default: '300' },
    rest: { type: 'string', default: '120' },
    memory: { type: 'string' },
  },
});

/** The application commits a row this often, also while it is idle. */
const TICK_MS = 1000;

const ROWS = 'INSERT INTO t SELECT randomblob(950) FROM generate_series(1, 1000);';

isolate();
await using machines = await Machines.make(3);
const flags = values.memory === undefined ? [] : ['--memory', values.memory];
const cluster = await VolumeCluster.start(machines, flags);
const { folder, activePid, mountPid, pids } = cluster;
const standbys = pids.filter((pid) => pid !== activePid && pid !== mountPid);
const COLUMNS = [[activePid], [mountPid], [activePid, mountPid], ...standbys.map((pid) => [pid])];

await sql('PRAGMA journal_mode = WAL; CREATE TABLE t (v)');
console.log('resident MiB (without the program): node, mount, both, two standbys');
const idle = await rest('idle');
await burst('upload', () => shell(`head -c ${values.upload}MB /dev/urandom > upload`));
await burst('rows', () => sql(ROWS.repeat(Number(values.vacuum))));
await burst('VACUUM', () => sql('VACUUM'));
const later = await rest(`${values.rest} s later`);
const growth = later.map((amounts, at) =>
  amounts.map((amount, kind) => (100 * amount) / Number(idle[at]?.[kind]) - 100),
);
print('above idle, %', growth);

function sql(text: string): Promise<unknown> {
  return shell(`sqlite3 -bail app.db '${text}'`);
}

function shell(script: string): Promise<unknown> {
  return promisify(execFile)('sh', ['-ec', `cd "$0"; ${script}`, folder]);
}

async function rest(name: string): Promise<number[][]> {
  const endMs = performance.now() + 1000 * Number(values.rest);
  for (; performance.now() < endMs; await delay(TICK_MS)) await sql('INSERT INTO t VALUES (1)');
  const amounts = measure();
  print(name, amounts);
  return amounts;
}

async function burst(name: string, work: () => Promise<unknown>): Promise<void> {
  const samples = [measure()];
  using _sampling = setInterval(() => samples.push(measure()), 100);
  await work();
  const peakOf = (at: number, kind: number): number =>
    Math.max(...samples.map((sample) => Number(sample[at]?.[kind])));
  print(
    `peak of ${name}`,
    COLUMNS.map((_, at) => [peakOf(at, 0), peakOf(at, 1)]),
  );
}

/** Returns two amounts for each column. Its processes share the pages of the program. */
function measure(): number[][] {
  return COLUMNS.map((column) => {
    const own = sum(column.map((pid) => mebibytesOf(pid, 'RssAnon')));
    return [own + Math.max(...column.map((pid) => mebibytesOf(pid, 'RssFile'))), own];
  });
}

function mebibytesOf(pid: number, field: string): number {
  const status = fs.readFileSync(`/proc/${pid}/status`, 'latin1');
  return Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(status)?.[1]) / 1024;
}

function print(name: string, amounts: readonly number[][]): void {
  const cells = amounts.map(([all = 0, own = 0]) => `${all.toFixed(0)} (${own.toFixed(0)})`);
  console.log(name.padEnd(16) + cells.map((cell) => cell.padStart(12)).join(''));
}
