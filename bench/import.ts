// Measures the CPU time of `quorlite import` and of its node, beside `.import` of `sqlite3`. It
// runs the built package, so `npm run build` comes first. Linux only.
//
//   node bench/import.ts [--records 300000] [--rounds 6] [--rows csv,quoted,tsv,json]
//     [--against COMMIT] [--profile DIR]
//
// Each import gets a new node, whose work counts until it is at rest. --profile distorts times.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createWriteStream, mkdtempDisposableSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { parseArgs, promisify } from 'node:util';

import { checkout } from '../scripts/release/checkout.ts';
import { ROOT } from '../scripts/root.ts';
import { checkSales, CREATE_TABLE, FILE_FORMS, type FileForm, writeSales } from './import/files.ts';
import { describeMachine, formatMachine } from './machine.ts';
import { GrowingCluster, type NodePlace } from './real-data/growing-cluster.ts';
import { untilAtRest, usageOf } from './real-data/usage.ts';
import { medianOf, RATIO_ROUNDS, ratioText } from './statistics.ts';
import { inTurn } from './volume/rounds.ts';

interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
}

interface ImportSample {
  readonly command: Cost;
  readonly node: Cost;
}

interface Importer {
  readonly name: string;
  /** Imports the file `input`, and leaves the result in the SQLite file `database`. */
  readonly run: (form: FileForm, database: string) => Promise<ImportSample>;
}

const NO_COST: Cost = { seconds: 0, cpuSeconds: 0, memoryBytes: 0 };

const { values: options } = parseArgs({
  options: {
    records: { type: 'string', default: '300000' },
    rounds: { type: 'string', default: String(RATIO_ROUNDS) },
    rows: { type: 'string', default: Object.keys(FILE_FORMS).join(',') },
    against: { type: 'string' },
    profile: { type: 'string' },
  },
});
const records = Number(options.records);
const importers = [quorlite('quorlite', ROOT)];
if (options.against !== undefined)
  importers.push(quorlite(options.against, await checkout(options.against)));
importers.push({ name: 'sqlite3', run: runSqlite });

using directory = mkdtempDisposableSync(path.join(tmpdir(), 'quorlite-bench-'));
console.log(formatMachine(describeMachine(directory.path)));
for (const row of options.rows.split(',')) await measure(row);

async function measure(row: string): Promise<void> {
  const form = FILE_FORMS[row];
  assert(form, `There is no row ${row}. The rows: ${Object.keys(FILE_FORMS).join(', ')}`);
  const input = path.join(directory.path, 'input');
  await writeSales(input, form, records);
  const sides = importers.map((importer) => ({ ...importer, samples: [] as ImportSample[] }));
  for (let round = 0; round < Number(options.rounds); round++)
    for (const { run, samples } of inTurn(sides, round)) {
      using folder = mkdtempDisposableSync(path.join(directory.path, 'round-'));
      const database = path.join(folder.path, 'result.db');
      samples.push(await run(form, database));
      checkSales(database, form, records);
    }
  const [ours] = sides;
  assert(ours);
  console.log(`\n${row}: ${records} records, ${Math.round(statSync(input).size / 1e6)} MB`);
  console.table(
    Object.fromEntries(sides.map(({ name, samples }) => [name, mediansOf(samples, ours.samples)])),
  );
}

function mediansOf(samples: readonly ImportSample[], ours: readonly ImportSample[]): object {
  const medianBy = (read: (sample: ImportSample) => number): number =>
    Number(medianOf(samples, read)?.toFixed(2));
  return {
    s: medianBy(({ command }) => command.seconds),
    'command CPU s': medianBy(({ command }) => command.cpuSeconds),
    'node CPU s': medianBy(({ node }) => node.cpuSeconds),
    'command MiB': Math.round(medianBy(({ command }) => command.memoryBytes / 2 ** 20)),
    'node MiB': Math.round(medianBy(({ node }) => node.memoryBytes / 2 ** 20)),
    'our work per CPU s ×': ratioText(
      samples.map((sample, round) => {
        const our = ours[round];
        assert(our);
        return cpuSecondsOf(sample) / cpuSecondsOf(our);
      }),
    ),
  };
}

function cpuSecondsOf({ command, node }: ImportSample): number {
  return command.cpuSeconds + node.cpuSeconds;
}

function quorlite(name: string, root: string): Importer {
  const { profile } = options;
  const program = (command: string): readonly string[] => [
    ...(profile === undefined
      ? []
      : ['--cpu-prof', '--cpu-prof-dir', path.resolve(profile, name, command)]),
    path.join(root, 'dist/cli/main.js'),
    command,
  ];
  const run: Importer['run'] = async (_, database) => {
    let url = '';
    const args = ({ id, data, http, peer }: NodePlace): readonly string[] => {
      url = `http://${http}`;
      return [...program('serve'), '--id', id, '--data', data, '--http', http, '--peer', peer];
    };
    const kind = { name, binary: process.execPath, args };
    await using cluster = new GrowingCluster(kind, path.dirname(database));
    await cluster.add('SELECT 1');
    await untilAtRest(cluster.pids);
    let command = NO_COST;
    const node = await usageOf(
      () => cluster.pids,
      async () => {
        command = await costOf([kind.binary, ...program('import'), 'input', 't', '--url', url]);
      },
    );
    await pipeline(await cluster.send('/db/backup', null), createWriteStream(database));
    return { command, node };
  };
  return { name, run };
}

async function runSqlite({ native }: FileForm, database: string): Promise<ImportSample> {
  return { command: await costOf(['sqlite3', database, CREATE_TABLE, ...native]), node: NO_COST };
}

/** Runs a command under GNU time. */
async function costOf(command: readonly string[]): Promise<Cost> {
  const { stderr } = await promisify(execFile)('time', ['-f', '%e %U %S %M', ...command], {
    cwd: directory.path,
    // Extra certificates would slow the start of Node.
    env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined },
  });
  const [seconds, user, system, kibibytes] = stderr.trim().split(/\s/).slice(-4);
  return {
    seconds: Number(seconds),
    cpuSeconds: Number(user) + Number(system),
    memoryBytes: 1024 * Number(kibibytes),
  };
}
