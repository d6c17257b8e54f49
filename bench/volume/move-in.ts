// Measures how a folder moves into a volume on three nodes, beside `cp -a` with a sync. It runs the
// built package, so `npm run build` comes first. It needs root.
//
//   node bench/volume/move-in.ts [--files 100000] [--megabytes 290] [--rounds 6]
//     [--folders files,database] [--ways run,create] [--against COMMIT] [--profile DIR]
//
// `run` lasts from the start of the nodes to that of the application. `create` is the command
// `volume create --from` on running nodes. CPU time is that of all processes, until they rest.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import { Program } from '../../test/cluster/program.ts';
import { Machines } from '../../test/cluster/run/machines.ts';
import { run } from '../../test/fault/isolated.ts';
import { untilReady } from '../../test/volume/attached-machines.ts';
import { describeMachine, formatMachine } from '../machine.ts';
import { createShop, seeded, textOf } from '../real-data/shop.ts';
import { median, RATIO_ROUNDS, ratioText } from '../statistics.ts';
import { VolumeCluster } from './cluster.ts';
import { cpuOfNamespace, isolate, untilQuiet } from './processes.ts';
import { inTurn } from './rounds.ts';

interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

/** Moves the first machine's folder `data` in. Returns the cost, and the volume's mount point. */
type Way = (machines: Machines) => Promise<Cost & { readonly mounted: string }>;

const NODES = [0, 1, 2];
const FILES_IN_DIRECTORY = 500;
const FILE_BYTES_MAX = 500;

/** A volume keeps its own counters in the header of a SQLite file. */
const SQLITE_HEADER_BYTES = 100;

const FOLDERS: Readonly<Record<string, (folder: string) => void>> = {
  files: writeSmallFiles,
  database: (folder) => void createShop(`${folder}/shop.db`, Number(options.megabytes)),
};
const WAYS: Readonly<Record<string, Way>> = { run: startApplication, create: createVolume };

const { values: options } = parseArgs({
  options: {
    files: { type: 'string', default: '100000' },
    megabytes: { type: 'string', default: '290' },
    rounds: { type: 'string', default: String(RATIO_ROUNDS) },
    folders: { type: 'string', default: Object.keys(FOLDERS).join() },
    ways: { type: 'string', default: Object.keys(WAYS).join() },
    against: { type: 'string' },
    profile: { type: 'string' },
  },
});
const folders = choose(FOLDERS, options.folders);
const ways = choose(WAYS, options.ways);
const builds = [{ name: 'quorlite', root: ROOT }];
// The first checkout of a commit needs the network.
if (options.against !== undefined)
  builds.push({ name: options.against, root: await checkout(options.against) });
isolate();

console.log(formatMachine(describeMachine(tmpdir())));
for (const [kind, fill] of folders) {
  const source = path.join(tmpdir(), kind);
  fs.mkdirSync(source);
  fill(source);
  for (const [name, way] of ways) await compare(`${kind}-${name}`, source, way);
}

function choose<T>(all: Readonly<Record<string, T>>, names: string): [string, T][] {
  const unknown = (): string => `Cannot measure ${names}. Choose from ${Object.keys(all).join()}`;
  return names.split(',').map((name) => [name, must(all[name], unknown)]);
}

function writeSmallFiles(folder: string): void {
  const draw = seeded(3);
  for (let number = 0; number < Number(options.files); number++) {
    const directory = `${folder}/${Math.floor(number / FILES_IN_DIRECTORY)}`;
    if (number % FILES_IN_DIRECTORY === 0) fs.mkdirSync(directory);
    fs.writeFileSync(`${directory}/file-${number}.txt`, textOf(draw(FILE_BYTES_MAX), draw));
  }
}

async function compare(row: string, source: string, way: Way): Promise<void> {
  const expected = digestOf(source);
  const copies: Cost[] = [];
  const sides = builds.map((build) => ({ ...build, costs: [] as Cost[] }));
  for (let round = 0; round < Number(options.rounds); round++)
    for (const { name, root, costs } of inTurn(sides, round)) {
      await using machines = await makeMachines(root, `${row}-${name}`);
      const copy = await copyFolder(machines, source);
      if (root === ROOT) copies.push(copy);
      const cost = await way(machines);
      console.error(`${row}, ${name}: ${cost.cpuSeconds.toFixed(2)} CPU s`);
      costs.push(cost);
      // A node writes its profile when it stops. Reading the volume would distort that.
      if (options.profile !== undefined) await stopNodes(machines);
      else assert.equal(digestOf(cost.mounted), expected, `WRONG content in ${name}`);
    }
  const ours = must(sides[0], () => 'There is no build').costs;
  const all = [...sides, { name: 'cp -a, sync', costs: copies }];
  console.log(`\n${row}`);
  console.table(Object.fromEntries(all.map(({ name, costs }) => [name, mediansOf(costs, ours)])));
}

async function makeMachines(root: string, profileName: string): Promise<Machines> {
  const machines = await Machines.make(NODES.length);
  for (const at of NODES) {
    machines.scripts[at] = path.join(root, 'dist/cli/main.js');
    if (options.profile === undefined) continue;
    const directory = JSON.stringify(path.resolve(options.profile, profileName, `m${at}`));
    machines.environments[at] = { NODE_OPTIONS: `--cpu-prof --cpu-prof-dir ${directory}` };
  }
  return machines;
}

function copyFolder(machines: Machines, source: string): Promise<Cost> {
  run('sync', '-f', source);
  return costOf(() => {
    run('cp', '-a', source, machines.path(0, 'data'));
    run('sync', '-f', source);
  });
}

async function startApplication(machines: Machines): ReturnType<Way> {
  let mounted = '';
  const cost = await costOf(async () => {
    mounted = (await VolumeCluster.start(machines, [])).folder;
  });
  return { ...cost, mounted };
}

async function createVolume(machines: Machines): ReturnType<Way> {
  for (const at of NODES) machines.start(at, ['--election-timeout', '3s'], null);
  for (const at of NODES) await untilReady(machines, at);
  await settle();
  const words = ['create', 'data', '--from', 'data', '--url', machines.url(0)];
  const cost = await costOf(() => volumeCommand(machines, words));
  await volumeCommand(machines, ['mount', 'data', 'mounted']);
  return { ...cost, mounted: machines.path(0, 'mounted') };
}

async function volumeCommand(machines: Machines, words: readonly string[]): Promise<void> {
  const script = must(machines.scripts[0], () => 'The machine has no build');
  const env = { ...process.env, ...machines.environments[0] };
  const program = new Program(['volume', ...words], '', { script, env, cwd: machines.path(0) });
  const { code, stderr } = await program.ended();
  assert.equal(code, 0, stderr);
}

async function costOf(work: () => Promise<void> | void): Promise<Cost> {
  const cpuBefore = cpuOfNamespace();
  const startMs = performance.now();
  await work();
  const seconds = (performance.now() - startMs) / 1000;
  await settle();
  return { seconds, cpuSeconds: cpuOfNamespace() - cpuBefore };
}

/** A node with a profiler never rests. */
async function settle(): Promise<void> {
  if (options.profile === undefined) await untilQuiet();
}

async function stopNodes({ programs }: Machines): Promise<void> {
  for (const node of programs) node?.signal('SIGTERM');
  for (const node of programs) await node?.ended();
}

/** Covers the name, mode, modification time and content of every file. */
function digestOf(folder: string): string {
  const hash = createHash('sha256');
  for (const name of fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()) {
    const file = path.join(folder, name);
    const stats = fs.statSync(file);
    if (!stats.isFile()) continue;
    hash.update(`${name} ${stats.mode} ${stats.mtimeMs} ${stats.size}\n`);
    hash.update(fs.readFileSync(file).subarray(name.endsWith('.db') ? SQLITE_HEADER_BYTES : 0));
  }
  return hash.digest('hex');
}

function mediansOf(costs: readonly Cost[], ours: readonly Cost[]): object {
  const medianBy = (read: (cost: Cost) => number): number =>
    Number(median(costs.map(read))?.toPrecision(3));
  const ratioBy = (read: (cost: Cost, our: Cost) => number): string =>
    ratioText(costs.map((cost, round) => read(cost, ours[round] as Cost)));
  return {
    s: medianBy(({ seconds }) => seconds),
    'CPU s': medianBy(({ cpuSeconds }) => cpuSeconds),
    'our speed ×': ratioBy((cost, our) => cost.seconds / our.seconds),
    'our work per CPU s ×': ratioBy((cost, our) => cost.cpuSeconds / our.cpuSeconds),
  };
}
