// npm run build && node bench/volume/main.ts [--rows tar,pocketbase-1] [--systems local,fsync] \
//   [--against COMMIT] [--rounds 6] [--seconds 1] [--warm-up 2] [--round-trip 2] [--sync 2]
// Measures applications on a volume with the delays of ordinary machines, beside a local folder and
// GlusterFS. It needs root. docs/internals/benchmarking.md describes the rows and the options.

import { isAbsolute } from 'node:path';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import { RATIO_ROUNDS } from '../statistics.ts';
import { chosenFrom, positiveIn } from './files/options.ts';
import { inTurn } from './rounds.ts';
import { mountGluster } from './testbed/gluster.ts';
import { mountLiteFs } from './testbed/litefs.ts';
import { DELAY_OPTIONS, openDirectory, Testbed } from './testbed/testbed.ts';
import { POCKETBASE_WORK } from './workloads/pocketbase.ts';
import { POSTGRESQL_WORK } from './workloads/postgresql.ts';
import {
  rateLines,
  roundsText,
  type RowSamples,
  sampleWork,
  type WorkSample,
} from './workloads/samples.ts';
import { SERVER_WORK } from './workloads/server.ts';
import { folderSystem, volumeSystem, type WorkSystem } from './workloads/systems.ts';
import { TREE_WORK } from './workloads/trees.ts';
import type { WorkKind, WorkRow } from './workloads/work.ts';
import { WRITERS_WORK } from './workloads/writers.ts';

const KINDS: readonly WorkKind[] = [
  POCKETBASE_WORK,
  SERVER_WORK,
  WRITERS_WORK,
  TREE_WORK,
  POSTGRESQL_WORK,
];
const ROWS = KINDS.flatMap(({ rows }) => rows);
const FSYNC = ['--durability', 'fsync'];

const { values } = parseArgs({
  options: {
    ...DELAY_OPTIONS,
    rows: { type: 'string', default: ROWS.join() },
    systems: { type: 'string' },
    against: { type: 'string' },
    litefs: { type: 'string' },
    rounds: { type: 'string', default: String(RATIO_ROUNDS) },
    seconds: { type: 'string', default: '1' },
    'warm-up': { type: 'string', default: '2' },
    files: { type: 'string', default: '150' },
  },
});
const positive = positiveIn(values);
const rounds = positive('rounds');
const roundMs = 1000 * positive('seconds');
const warmUpMs = 1000 * positive('warm-up');
const files = Math.ceil(positive('files'));
const wantedRows = chosenFrom(ROWS, values.rows);
const starts = await offeredSystems();
const usual = [...starts.keys()].filter((name) => name !== 'before-fsync');
const names = chosenFrom([...starts.keys()], values.systems ?? usual.join());

const testbed = Testbed.enter(values);
// The systems need no orderly stop: they end with the benchmark's namespaces.
const lasting = new AsyncDisposableStack();
const systems = await Promise.all(
  [...starts]
    .filter(([name]) => names.includes(name))
    .map(async ([name, start]) => ({ name, system: await start() })),
);
const results = new Map<string, RowSamples>();
try {
  for (const kind of KINDS) await measure(kind);
} finally {
  console.log(rateLines(names, results).join('\n'));
}
process.exit();

async function offeredSystems(): Promise<Map<string, () => Promise<WorkSystem>>> {
  const { against, litefs } = values;
  const offered = new Map<string, () => Promise<WorkSystem>>();
  const offerFolder = (name: string, make: () => string | Promise<string>) =>
    offered.set(name, async () => folderSystem(testbed, await make()));
  const offerVolume = (name: string, root: string, create: readonly string[]) =>
    offered.set(name, () => volumeSystem(lasting, testbed, { root, create }));
  offerFolder('local', () => openDirectory(lasting));
  offerFolder('gluster', () => mountGluster(lasting, testbed));
  if (litefs !== undefined) offerFolder('litefs', () => mountLiteFs(lasting, testbed, litefs));
  if (against !== undefined) {
    const root = isAbsolute(against) ? against : await checkout(against);
    offerVolume('before', root, []);
    offerVolume('before-fsync', root, FSYNC);
  }
  offerVolume('strict', ROOT, []);
  offerVolume('fsync', ROOT, FSYNC);
  return offered;
}

async function measure(kind: WorkKind): Promise<void> {
  const rows = kind.rows.filter((row) => wantedRows.includes(row));
  if (rows.length === 0) return;
  await using stack = new AsyncDisposableStack();
  // LiteFS holds no other files than databases.
  const able = systems.filter(({ name }) => name !== 'litefs' || kind === WRITERS_WORK);
  const prepared = await Promise.all(
    able.map(async (one) => ({
      ...one,
      work: await kind.prepare({ ...one.system, stack, files }),
    })),
  );
  for (const row of rows) {
    const sides = prepared.map(({ name, system, work }) => ({
      name,
      system,
      work: must(work[row], () => `There is no row ${row}`),
      samples: new Array<WorkSample>(),
    }));
    for (const { system, work } of sides)
      if (system.costs !== undefined) await warmUp(system, work);
    for (let round = 0; round < rounds; round++)
      for (const { system, work, samples } of inTurn(sides, round))
        samples.push(await sampleWork(system, work, roundMs));
    for (const { name, samples } of sides) console.log(`${row}, ${name}: ${roundsText(samples)}`);
    results.set(row, new Map(sides.map(({ name, samples }) => [name, samples])));
  }
}

/** Runs rounds that do not count, while V8 compiles a volume's code for the row. */
async function warmUp(system: WorkSystem, work: WorkRow): Promise<void> {
  const endAt = performance.now() + warmUpMs;
  do await sampleWork(system, work, roundMs);
  while (performance.now() < endAt);
}
