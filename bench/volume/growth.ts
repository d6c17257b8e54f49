// npm run build && node bench/volume/growth.ts [--from-mb 1000] [--to-mb 10000] [--memory 512MiB]
// Measures how three costs grow with the files in a volume: of a further byte, of a failover, and
// of getting one deleted file back. It needs root, and disk space for three nodes.

import fs from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { ROOT } from '../../scripts/root.ts';
import { assert } from '../../src/base/pure/assert.ts';
import { columnLines } from '../../src/cli/output.ts';
import { median, RATIO_ROUNDS, ratioText } from '../statistics.ts';
import { awaitRest, FileClients, MIB } from './files/clients.ts';
import { positiveIn } from './files/options.ts';
import { figureText } from './files/results.ts';
import { bulkOf } from './files/rows.ts';
import { startVolume } from './files/systems.ts';
import { isolate, temporaryDirectory } from './processes.ts';

const { values } = parseArgs({
  options: {
    'from-mb': { type: 'string', default: '1000' },
    'to-mb': { type: 'string', default: '10000' },
    'sample-mib': { type: 'string', default: '64' },
    memory: { type: 'string', default: '512MiB' },
    rounds: { type: 'string', default: String(RATIO_ROUNDS) },
  },
});
const positive = positiveIn(values);
const sizesMb = [positive('from-mb'), positive('to-mb')] as const;
const sampleMib = positive('sample-mib');
const rounds = Math.ceil(positive('rounds'));
const stepsMib = [sizesMb[0], sizesMb[1] - sizesMb[0]].map(
  (mb) => (mb * 1e6) / MIB - rounds * sampleMib,
);
if (stepsMib.some((mib) => mib <= 0))
  throw new Error('Each size must exceed the one before by --rounds times --sample-mib');
isolate();

await using stack = new AsyncDisposableStack();
const flags = ['--memory', values.memory];
const cluster = await startVolume(stack, { root: ROOT, network: null, flags });
const clients = new FileClients(stack, 1);
const costs = Object.entries({
  'a MiB, CPU ms': writeSample,
  'the undo of one file, ms': undoDeletion,
  'a failover, ms': failOver,
}).map(([title, measure]) => ({ title, measure, bySize: [] as number[][] }));
for (const [step, mib] of stepsMib.entries()) {
  await clients.run(bulkOf(`${cluster.folder}/${step}`, mib));
  for (const { title, measure, bySize } of costs) {
    const figures: number[] = [];
    while (figures.length < rounds) figures.push(await measure());
    console.error(`${sizesMb[step]} MB, ${title}: ${figures.map(figureText).join(', ')}`);
    bySize.push(figures);
  }
}
const rows = costs.map(({ title, bySize: [small = [], large = []] }) => [
  title,
  ...[small, large].map(median).map(figureText),
  ratioText(large.map((figure, round) => figure / Number(small[round]))),
]);
console.log(
  columnLines([['median', ...sizesMb.map((mb) => `${mb} MB`), 'ratio'], ...rows]).join('\n'),
);

async function writeSample(): Promise<number> {
  const job = bulkOf(`${cluster.folder}/samples`, sampleMib);
  return ((await clients.measure(cluster, job)).cpuMs * job.count) / sampleMib;
}

/** Deletes one of the first files, exports it as it was before, and copies it back. */
async function undoDeletion(): Promise<number> {
  const path = `0/${fs.readdirSync(`${cluster.folder}/0`)[0]}`;
  const file = `${cluster.folder}/${path}`;
  const exported = temporaryDirectory(stack);
  const content = fs.readFileSync(file);
  await awaitRest(cluster.pids);
  const at = new Date().toISOString();
  await delay(100);
  fs.rmSync(file);
  const beganAt = performance.now();
  await cluster.command('volume', 'export', exported, '--at', at, '--path', path);
  fs.copyFileSync(`${exported}/${path}`, file);
  const tookMs = performance.now() - beganAt;
  assert(fs.readFileSync(file).equals(content), () => `${path} has come back with other bytes`);
  return tookMs;
}

async function failOver(): Promise<number> {
  // For two election timeouts, a node that has returned takes no other node for dead.
  await delay(7000);
  return await cluster.failOver();
}
