// npm run build && node bench/volume/wear.ts [--megabytes 100,2000] [--against COMMIT] \
//   [--systems volume,sql,before,before-sql] [--commits 60] [--pause 15]
// Measures what rare commits cost a standby's disk, beside a local folder. All systems run at the
// same time. It needs root, and disk space for three copies of each database.

import fs from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { chosenFrom, positiveIn } from './files/options.ts';
import { openDirectory, Testbed } from './testbed/testbed.ts';
import { CountedCluster } from './wear/cluster.ts';
import { CountingDevice } from './wear/device.ts';
import { createRecording, insertReadings, openRecording } from './wear/sensors.ts';

interface WearSide {
  readonly name: string;
  readonly device: CountingDevice;
  /** Null for the local folder. */
  readonly cluster: CountedCluster | null;
  readonly commit: (sql: string) => unknown;
}

const FILE = 'home.db';
const ROWS = 10;
const WARM_UP_COMMITS = 2;

const { values } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '100,2000' },
    against: { type: 'string' },
    systems: { type: 'string' },
    commits: { type: 'string', default: '60' },
    pause: { type: 'string', default: '15' },
  },
});
const { against } = values;
const commits = Math.ceil(positiveIn(values)('commits'));
const pauseMs = 1000 * positiveIn(values)('pause');
const sizes = values.megabytes
  .split(',')
  .map((megabytes) => positiveIn({ megabytes })('megabytes'));
const offered = ['volume', 'sql', ...(against === undefined ? [] : ['before', 'before-sql'])];
const systems = chosenFrom(offered, values.systems ?? offered.join());
const earlierRoot =
  against === undefined || isAbsolute(against) ? against : await checkout(against);

// Only real syncs make the file system write what it would.
const testbed = Testbed.enter({ 'round-trip': '2', sync: '0' });
// The systems need no orderly stop: they end with the benchmark's namespaces.
const lasting = new AsyncDisposableStack();
const sides: WearSide[] = [];
for (const megabytes of sizes) await addSides(megabytes);
console.error('The databases are filled');
await record(1);
for (const { cluster } of sides) await cluster?.settle();
await record(WARM_UP_COMMITS);
const reports = await Promise.all(sides.map(beginCounting));
await record(commits);
console.table(Object.fromEntries(await Promise.all(reports.map((report) => report()))));
process.exit();

async function addSides(megabytes: number): Promise<void> {
  const device = await CountingDevice.mount(join(openDirectory(lasting), 'local'));
  const path = join(device.folder, 'data', FILE);
  fs.mkdirSync(dirname(path));
  createRecording(path, megabytes);
  for (const system of systems) {
    const root = earlierRoot !== undefined && system.startsWith('before') ? earlierRoot : ROOT;
    const cluster = await CountedCluster.start(lasting, testbed, root);
    const commit = await (system.endsWith('sql') ? load(cluster, path) : moveIn(cluster, path));
    await cluster.settle();
    sides.push({ name: `${megabytes} MB, ${system}`, device: cluster.device, cluster, commit });
  }
  sides.push({
    name: `${megabytes} MB, local`,
    device,
    cluster: null,
    commit: openRecording(path),
  });
}

async function load(cluster: CountedCluster, path: string): Promise<WearSide['commit']> {
  await cluster.nodes.command('load', path);
  return (sql) => cluster.execute(sql);
}

async function moveIn({ nodes }: CountedCluster, path: string): Promise<WearSide['commit']> {
  const create = ['--from', dirname(path)];
  return openRecording(join(await nodes.mount('data', { create }), FILE));
}

async function record(count: number): Promise<void> {
  for (let done = 0; done < count; done++) {
    const paused = delay(pauseMs);
    for (const { commit } of sides) await commit(insertReadings(ROWS));
    await paused;
  }
}

/** Returns a function that gives the side's row for the time since this call. */
async function beginCounting({ name, device, cluster }: WearSide) {
  const firstBytes = await device.writtenBytes();
  const { syncs, checkpoints } = cluster ?? { syncs: 0, checkpoints: 0 };
  return async (): Promise<[string, Record<string, number>]> => {
    const bytes = ((await device.writtenBytes()) - firstBytes) / commits;
    const row = {
      'KiB a commit': Math.round(bytes / 1024),
      'MB a day': Math.round((bytes * 86.4) / pauseMs),
    };
    if (cluster === null) return [name, row];
    const syncsEach = Number(((cluster.syncs - syncs) / commits).toFixed(2));
    return [
      name,
      { ...row, 'syncs a commit': syncsEach, checkpoints: cluster.checkpoints - checkpoints },
    ];
  };
}
