// npm run build && node bench/volume/chores.ts [--mb 60,600] [--rows fill,vacuum] [--waits] \
//   [--systems local,strict,fsync] [--against COMMIT] [--rounds 6] [--memory 1GiB] \
//   [--journal-mode wal] [--round-trip 2] [--sync 2]
// Measures large statements on a volume: their time, CPU time and disk space, and how long they
// hold up other work. It needs root. docs/internals/benchmarking.md describes the rows.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import { RATIO_ROUNDS } from '../statistics.ts';
import { type ChoreSample, type ChoreSite, measureChore } from './chores/measure.ts';
import {
  CHORE_ROWS,
  type ChoreSource,
  digestOf,
  FILE_ROW,
  fill,
  makeSource,
} from './chores/rows.ts';
import {
  type ChoreSeries,
  rowLines,
  sampleText,
  scalingLines,
  SUM_ROW,
  sumOf,
} from './chores/tables.ts';
import { chosenFrom, positiveIn } from './files/options.ts';
import { untilQuiet } from './processes.ts';
import { inTurn } from './rounds.ts';
import { TestbedNodes } from './testbed/nodes.ts';
import { outputOf } from './testbed/programs.ts';
import { DELAY_OPTIONS, openDirectory, Testbed } from './testbed/testbed.ts';

/** The package and the durability of a volume. */
interface ChoreVolume {
  readonly root: string;
  readonly create: readonly string[];
}

/** What the rows have printed and written. */
interface ChoreOutcome {
  readonly outputs: Readonly<Record<string, string>>;
  readonly digest: string;
}

const FILLS = ['fill', 'fill-in-steps'];
const FSYNC = ['--durability', 'fsync'];

const { values } = parseArgs({
  options: {
    ...DELAY_OPTIONS,
    mb: { type: 'string', default: '60' },
    rows: { type: 'string', default: 'file,fill,delete,index,vacuum' },
    systems: { type: 'string' },
    against: { type: 'string' },
    rounds: { type: 'string', default: String(RATIO_ROUNDS) },
    memory: { type: 'string', default: '1GiB' },
    'journal-mode': { type: 'string', default: 'wal' },
    waits: { type: 'boolean' },
  },
});
const sizesMb = values.mb.split(',').map((mb) => positiveIn({ mb })('mb'));
const rounds = positiveIn({ rounds: values.rounds })('rounds');
const wantedRows = chosenFrom([...CHORE_ROWS.keys()], values.rows);
const rows = new Map([...CHORE_ROWS].filter(([row]) => wantedRows.includes(row)));
if (FILLS.every((row) => rows.has(row)))
  throw new Error(`Choose one of ${FILLS.join(' and ')}: each needs an empty database`);
const hasSum = wantedRows.some((row) => row !== FILE_ROW);
const [journalMode] = chosenFrom(['wal', 'delete'], values['journal-mode']);
const volumes = await offeredVolumes();
const offered = ['local', ...volumes.keys()];
const usual = offered.filter((name) => !name.endsWith('fsync'));
const systems = chosenFrom(offered, values.systems ?? usual.join());

const testbed = Testbed.enter(values);
// The sources end with the benchmark's temporary folder.
const lasting = new AsyncDisposableStack();
const sizes: (ChoreSeries & { expected: ChoreOutcome })[][] = [];
for (const mb of sizesMb) {
  const source = await makeSource(lasting, mb);
  const { outcome } = await runRound('local', source);
  sizes.push(systems.map((system) => ({ system, source, expected: outcome, rounds: [] })));
}
// One system runs at a time, because its checkpoints go on after a statement.
for (let round = 0; round < rounds; round++) {
  for (const { system, source, expected, rounds: done } of inTurn(sizes.flat(), round)) {
    const place = `round ${round + 1}, ${source.mb} MB, ${system}`;
    const { outcome, samples } = await runRound(system, source);
    assert.deepEqual(outcome, expected);
    for (const [row, sample] of samples) console.log(`${place}, ${row}: ${sampleText(sample)}`);
    done.push(samples);
  }
}
printTables();
process.exit();

async function offeredVolumes(): Promise<Map<string, ChoreVolume>> {
  const { against } = values;
  const found = new Map<string, ChoreVolume>();
  if (against !== undefined) {
    const root = isAbsolute(against) ? against : await checkout(against);
    found.set('before', { root, create: [] });
    found.set('before-fsync', { root, create: FSYNC });
  }
  found.set('strict', { root: ROOT, create: [] });
  found.set('fsync', { root: ROOT, create: FSYNC });
  return found;
}

/** Runs all rows in a new folder, or on new nodes. */
async function runRound(
  system: string,
  source: ChoreSource,
): Promise<{ outcome: ChoreOutcome; samples: Map<string, ChoreSample> }> {
  await using stack = new AsyncDisposableStack();
  const site = await start(stack, system, source);
  const samples = new Map<string, ChoreSample>();
  const outputs: Record<string, string> = {};
  for (const [row, commandOf] of rows) {
    const { output, sample } = await measureChore(site, commandOf(source));
    samples.set(row, sample);
    outputs[row] = output;
  }
  if (hasSum) samples.set(SUM_ROW, sumOf(samples));
  const digest = await digestOf(site.folder);
  // The holder's kernel can answer from its cache, so a standby must show the same.
  if (site.nodes !== null)
    assert.equal(await digestOf(await site.nodes.mountOnStandby('a')), digest);
  return { outcome: { outputs, digest }, samples };
}

async function start(
  stack: AsyncDisposableStack,
  system: string,
  source: ChoreSource,
): Promise<ChoreSite> {
  const first = await makeFolder(stack);
  const second = values.waits === true ? await makeFolder(stack) : null;
  // Moving a full database in is much faster than filling it on a volume.
  if (!FILLS.some((row) => rows.has(row))) await outputOf('-C', first, ...fill(source));
  if (system === 'local') return { folder: first, other: second, nodes: null };
  const { root, create } = must(volumes.get(system), () => `There is no system ${system}`);
  const flags = ['--memory', values.memory];
  const nodes = await TestbedNodes.start(stack, testbed, { root, flags });
  const mount = (name: string, from: string): Promise<string> =>
    nodes.mount(name, { create: [...create, '--from', from] });
  const folder = await mount('a', first);
  const other = second === null ? null : await mount('b', second);
  await fs.promises.rm(join(first, 'big.db'));
  await untilQuiet();
  return { folder, other, nodes };
}

async function makeFolder(stack: AsyncDisposableStack): Promise<string> {
  const folder = openDirectory(stack);
  const sql = `PRAGMA journal_mode = ${journalMode}; CREATE TABLE t(id INTEGER PRIMARY KEY, k, v)`;
  fs.writeFileSync(join(folder, 'note'), 'hello');
  for (const name of ['big.db', 'side.db']) await outputOf('sqlite3', join(folder, name), sql);
  return folder;
}

function printTables(): void {
  const names = [...rows.keys(), ...(hasSum ? [SUM_ROW] : [])];
  const [base = [], ...others] = sizes;
  const tables = [
    ...sizes.flatMap((series) => names.map((row) => rowLines(row, series))),
    ...others.map((series) => scalingLines(names, { series, base })),
  ];
  for (const lines of tables) console.log(`\n${lines.join('\n')}`);
}
