// npm run build && node bench/volume/chores.ts [--mb 300] [--rows change-50,vacuum] \
//   [--systems local,strict,fsync] [--against COMMIT] [--memory 1GiB] [--journal-mode wal]
// Measures large statements on a volume, and how long they hold up other work. It needs root,
// Python and `sqlite3`. docs/internals/benchmarking.md describes the rows.

import fs from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import { chosenFrom, positiveIn } from './files/options.ts';
import { TestbedNodes } from './testbed/nodes.ts';
import { outputOf } from './testbed/programs.ts';
import { DELAY_OPTIONS, openDirectory, Testbed } from './testbed/testbed.ts';

/** Two folders, and the nodes that have them as volumes. */
interface ChoreSite {
  readonly folder: string;
  readonly other: string;
  readonly nodes: TestbedNodes | null;
}

/** The output of chores.py, in seconds. */
interface ChoreTimes {
  readonly seconds: number;
  readonly waits: Readonly<Record<string, number>>;
}

const ADD_10_MB =
  'INSERT INTO t(k, v) SELECT 1000 + value, hex(randomblob(490)) FROM generate_series(1, 10000);';

const CHORES = new Map([
  ['change-50', 'UPDATE t SET k = k + 1 WHERE id <= 50000'],
  ['change-80', 'UPDATE t SET k = k + 1 WHERE id <= 80000'],
  ['delete', 'DELETE FROM t WHERE id % 3 = 0'],
  ['vacuum', 'VACUUM'],
]);

const { values } = parseArgs({
  options: {
    ...DELAY_OPTIONS,
    mb: { type: 'string', default: '300' },
    rows: { type: 'string', default: ['fill', ...CHORES.keys()].join() },
    systems: { type: 'string' },
    against: { type: 'string' },
    memory: { type: 'string', default: '1GiB' },
    'journal-mode': { type: 'string', default: 'wal' },
  },
});
const { against } = values;
const fill = ADD_10_MB.repeat(Math.ceil(positiveIn(values)('mb') / 10));
const rows = chosenFrom(['fill', ...CHORES.keys()], values.rows);
const [journalMode] = chosenFrom(['wal', 'delete'], values['journal-mode']);
const before = against === undefined || isAbsolute(against) ? against : await checkout(against);
const offered = ['local', ...(before === undefined ? [] : ['before']), 'strict', 'fsync'];
const systems = chosenFrom(offered, values.systems ?? offered.join());

const testbed = Testbed.enter(values);
// One system runs at a time, because its checkpoints go on after a statement.
for (const system of systems) {
  await using stack = new AsyncDisposableStack();
  const site = await start(stack, system);
  if (rows.includes('fill')) console.log(`${system}, fill: ${await measure(site, fill)}`);
  for (const [row, sql] of CHORES)
    if (rows.includes(row)) console.log(`${system}, ${row}: ${await measure(site, sql)}`);
}
process.exit();

async function start(stack: AsyncDisposableStack, system: string): Promise<ChoreSite> {
  const local = { folder: await makeFolder(stack), other: await makeFolder(stack), nodes: null };
  // Moving a full database in is much faster than filling it on a volume.
  if (!rows.includes('fill')) await outputOf('sqlite3', join(local.folder, 'big.db'), fill);
  if (system === 'local') return local;
  const root = system === 'before' ? must(before, () => 'No commit is given') : ROOT;
  const nodes = await TestbedNodes.start(stack, testbed, {
    root,
    flags: ['--memory', values.memory],
  });
  const flags = system === 'fsync' ? ['--durability', 'fsync'] : [];
  const folder = await nodes.mount('a', { create: [...flags, '--from', local.folder] });
  const other = await nodes.mount('b', { create: [...flags, '--from', local.other] });
  await fs.promises.rm(join(local.folder, 'big.db'));
  return { folder, other, nodes };
}

async function makeFolder(stack: AsyncDisposableStack): Promise<string> {
  const folder = openDirectory(stack);
  const sql = `PRAGMA journal_mode = ${journalMode}; CREATE TABLE t(id INTEGER PRIMARY KEY, k, v)`;
  fs.writeFileSync(join(folder, 'note'), 'hello');
  for (const name of ['big.db', 'side.db']) await outputOf('sqlite3', join(folder, name), sql);
  return folder;
}

async function measure({ folder, other, nodes }: ChoreSite, sql: string): Promise<string> {
  const script = join(import.meta.dirname, 'chores.py');
  const output = await outputOf('python3', script, folder, other, sql);
  const { seconds, waits } = JSON.parse(output) as ChoreTimes;
  const longest = Object.entries(waits).map(([probe, wait]) => `${probe} ${wait.toFixed(2)}`);
  const times = `${seconds.toFixed(1)} s; longest waits: ${longest.join(', ')}`;
  return nodes === null ? times : `${times}; ${spaceOf(nodes, folder)}`;
}

/** Describes the holder's disk, and the most memory that each node has had so far. */
function spaceOf({ stores, pids }: TestbedNodes, folder: string): string {
  const holder = must(stores[0], () => 'There is no holder');
  const peaks = pids.map((pid) => {
    const status = fs.readFileSync(`/proc/${pid}/status`, 'utf8');
    return Math.round(Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024);
  });
  const history = mebibytesIn(join(holder, 'history'));
  const scratch = mebibytesIn(join(holder, 'volumes'));
  const walBytes = fs.statSync(join(folder, 'big.db-wal'), { throwIfNoEntry: false })?.size ?? 0;
  const wal = Math.round(walBytes / 2 ** 20);
  return `MiB: history ${history}, scratch ${scratch} (WAL ${wal}), peak memory ${peaks.join(' ')}`;
}

function mebibytesIn(directory: string): number {
  let blocks = 0;
  for (const name of fs.readdirSync(directory, { recursive: true, encoding: 'utf8' }))
    blocks += fs.lstatSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0;
  return Math.round(blocks / 2048);
}
