// npm run build && node test/survivors/run.ts [--copies 300] [--rows load,fork] [--seed 1] \
//   [--against COMMIT | --cli FILE] [--jobs 1] [--keep FOLDER]
// Recovers copies of a node that is behind, and checks each result; see README.md. It needs root.

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { chosenFrom, positiveIn } from '../../bench/volume/files/options.ts';
import { cpuOfNamespace, isolate } from '../../bench/volume/processes.ts';
import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { Randomness, STREAM } from '../../sim/common/random.ts';
import { messageOf } from '../../src/base/pure/errors.ts';
import { run } from '../fault/isolated.ts';
import { TrialCluster, type TrialClusterOptions } from './cluster.ts';
import { SurvivorCopier, type SurvivorCopy } from './copier.ts';
import { recoverCopy } from './recovery.ts';
import { ROWS } from './rows.ts';
import type { ApplicationStep } from './states.ts';
import { type JudgedCopy, tableOf } from './table.ts';
import { verdictOn, WRONG_VERDICTS } from './verdict.ts';

const DRY_RUN_EVERY = 8;
const NAMES = ROWS.map(({ name }) => name);

const { values } = parseArgs({
  options: {
    copies: { type: 'string', default: '300' },
    rows: { type: 'string', default: NAMES.join() },
    seed: { type: 'string', default: '1' },
    against: { type: 'string' },
    cli: { type: 'string' },
    jobs: { type: 'string', default: '1' },
    keep: { type: 'string' },
  },
});
const numberOf = (name: 'copies' | 'seed' | 'jobs'): number => Math.ceil(positiveIn(values)(name));
const total = numberOf('copies');
const jobs = numberOf('jobs');
const randomness = new Randomness(numberOf('seed'));
const rows = ROWS.filter(({ name }) => chosenFrom(NAMES, values.rows).includes(name));
if (total < rows.length) throw new Error(`--copies must be at least ${rows.length}, one a row`);
const root = values.against === undefined ? ROOT : await checkout(values.against);
const cli = resolve(values.cli ?? join(root, 'dist/cli/main.js'));
if (!fs.existsSync(cli)) throw new Error(`${cli} is missing. Run: npm run build`);

isolate();
process.env['NODE_COMPILE_CACHE'] = join(tmpdir(), 'compile-cache');
process.env['QUORLITE_MACHINE'] = 'none';
// A release with a short help has that option too, but does not show it there.
const hasFsync = /--durability|--help-all/.test(run(process.execPath, cli, 'run', '--help'));
if (!hasFsync) console.log('This release has no --durability, so all volumes are strict.');

const judged: JudgedCopy[] = [];
const failures: string[] = [];
for (const [at, row] of rows.entries()) {
  const share = Math.floor(total / rows.length) + Number(at < total % rows.length);
  const halves = [Math.ceil(share / 2), Math.floor(share / 2)];
  // The rows take turns in which durability gets an odd copy.
  const [strict = 0, fsync = 0] = at % 2 === 0 ? halves : halves.toReversed();
  await runCluster({ cli, row, durability: 'strict' }, hasFsync ? strict : share);
  if (hasFsync) await runCluster({ cli, row, durability: 'fsync' }, fsync);
}
const wrong = judged.filter(({ verdict }) => isWrong(verdict.kind)).length;
console.log(`\n${tableOf(judged)}\n`);
console.log(`${wrong} of ${judged.length} copies are wrong. CPU: ${Math.round(cpuSeconds())} s`);
for (const failure of failures) console.log(`The cluster of ${failure} has failed`);
process.exit(wrong > 0 || failures.length > 0 ? 1 : 0);

async function runCluster(options: TrialClusterOptions, count: number): Promise<void> {
  if (count === 0) return;
  const label = `${options.row.name}-${options.durability}`;
  try {
    const { copies, steps } = await takeCopies(options, count);
    const waiting = copies.entries();
    const work = async (): Promise<void> => {
      for (const [at, copy] of waiting) await judge(`${label}-${at}`, copy, { ...options, steps });
    };
    await Promise.all(Array.from({ length: jobs }, work));
    console.log(`${label}: ${count} copies, ${Math.round(cpuSeconds())} s of CPU so far`);
  } catch (error) {
    failures.push(label);
    console.log(`${label} has failed: ${messageOf(error)}`);
  }
}

/** The cluster has ended when this resolves, so no recovered copy can reach it. */
async function takeCopies(options: TrialClusterOptions, count: number) {
  const key = 2 * ROWS.indexOf(options.row) + Number(options.durability === 'fsync');
  await using cluster = new TrialCluster(options);
  await cluster.start();
  const copier = new SurvivorCopier(cluster, randomness.stream(STREAM.plan, key));
  const copies = await copier.take(count);
  await cluster.nextDurableStep();
  return { copies, steps: cluster.steps };
}

async function judge(
  name: string,
  copy: SurvivorCopy,
  { steps, ...options }: TrialClusterOptions & { readonly steps: readonly ApplicationStep[] },
): Promise<void> {
  const triesDryRun = judged.length % DRY_RUN_EVERY === 0;
  const recovery = await recoverCopy(copy, { ...options, triesDryRun });
  const verdict = verdictOn(recovery.result, { ...copy, steps });
  judged.push({ ...options, copy, recovery, verdict });
  if (verdict.kind !== 'right')
    console.log(`${name} (${copy.absence}): ${verdict.kind}: ${verdict.reason}`);
  if (values.keep !== undefined && isWrong(verdict.kind)) {
    const facts = JSON.stringify({ verdict, copy, recovery, steps }, null, 2);
    fs.writeFileSync(join(copy.folder, 'facts.json'), facts);
    fs.mkdirSync(values.keep, { recursive: true });
    run('cp', '-aT', copy.folder, fs.mkdtempSync(join(values.keep, `${name}-`)));
  }
  fs.rmSync(copy.folder, { recursive: true });
}

function isWrong(kind: string): boolean {
  return WRONG_VERDICTS.some((one) => one === kind);
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return cpuOfNamespace() + (user + system) / 1e6;
}
