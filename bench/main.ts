// npm run bench: compares quorlite with an earlier commit and with other systems.
// See docs/internals/benchmarking.md.

import { writeFileSync } from 'node:fs';

import { formatTable } from '../src/cli/bench/table.ts';
import { formatCosts } from './cost/cost.ts';
import { CRAQ_HELP, type CraqOptions, parseCraqOptions, runCraq } from './craq/command.ts';
import { toDocument } from './document.ts';
import { formatLibrary } from './library.ts';
import { formatLongScan } from './long-scan.ts';
import { formatMachine } from './machine.ts';
import { formatMemory } from './memory.ts';
import { HELP, type Options, parseOptions } from './options.ts';
import {
  formatFailovers,
  formatPlain,
  formatRivals,
  formatRows,
  problemsOf,
  slowerRows,
} from './report.ts';
import { formatFiles } from './resqlite.ts';
import { type Outcome, runBenchmark } from './run.ts';
import { formatAgainst } from './transactions/against.ts';
import { formatTransactions } from './transactions/comparison.ts';

/** A run is assumed to hang if it takes longer than this for each round. */
const ROUND_MINUTES_MAX = 12;
/** ReSqlite's files are sent one statement at a time, which makes a round this much longer. */
const RESQLITE_FACTOR = 3;
const INTERRUPTED = 130;
const USAGE = 2;

process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  const isCraq = args[0] === 'craq';
  let options: Options | CraqOptions | null;
  try {
    options = isCraq ? parseCraqOptions(args.slice(1)) : parseOptions(args);
  } catch (error) {
    console.error(`bench: ${messageOf(error)}; see npm run bench -- --help`);
    return USAGE;
  }
  if (options === null) {
    process.stdout.write(isCraq ? CRAQ_HELP : HELP);
    return 0;
  }
  const interrupt = new AbortController();
  process.once('SIGINT', () => interrupt.abort()).once('SIGTERM', () => interrupt.abort());
  const minutes =
    'parts' in options
      ? ROUND_MINUTES_MAX * options.rounds
      : ROUND_MINUTES_MAX *
        (options.resqlite === null ? 1 : RESQLITE_FACTOR) *
        (options.timing.rounds + Math.ceil(options.memoryLoadMs / 120_000));
  const limit = AbortSignal.timeout(minutes * 60_000);
  const startedMs = performance.now();
  try {
    const signal = AbortSignal.any([interrupt.signal, limit]);
    if ('parts' in options) {
      await runCraq(options, signal);
      return 0;
    }
    const outcome = await runBenchmark(options, signal, showProgress);
    showProgress('');
    print(outcome);
    console.log(`\n${((performance.now() - startedMs) / 1e3).toFixed(0)} s`);
    if (options.json !== null) writeFileSync(options.json, toDocument(options, outcome));
    return exitCode(options, outcome);
  } catch (error) {
    showProgress('');
    if (interrupt.signal.aborted) return INTERRUPTED;
    console.error(limit.aborted ? `bench: timed out after ${minutes} minutes` : messageOf(error));
    return 1;
  }
}

function print(outcome: Outcome): void {
  const { machine, stages, plain, library, transactions, failovers, wrong } = outcome;
  console.log(formatMachine(machine));
  for (const stage of stages) {
    const { condition, rivals, rows } = stage;
    if (rows.length === 0) continue;
    if (condition !== '') console.log(`\n${condition}:`);
    console.log(`\n${formatRows(stage)}`);
    if (rivals.length > 0) console.log(`\n${formatRivals(stage)}`);
    for (const problem of problemsOf(rows)) console.log(problem);
  }
  if (failovers.size > 0) console.log(`\n${formatFailovers(failovers)}`);
  if (outcome.costs.length > 0) console.log(`\n${formatCosts(outcome.costs)}`);
  if (outcome.memory.length > 0) console.log(`\n${formatMemory(outcome.memory)}`);
  if (outcome.scan !== null) console.log(`\n${formatLongScan(outcome.scan)}`);
  if (plain.length > 0) console.log(`\nPlain SQLite, one caller:\n\n${formatPlain(plain)}`);
  if (library.length > 0) {
    console.log(`\nInserts from inside the leader's process:\n\n${formatLibrary(library)}`);
  }
  if (outcome.against.length > 0) {
    const table = formatAgainst(outcome.against, outcome.earlier ?? '');
    console.log(`\nTransactions inside the leader's process:\n\n${table}`);
  }
  if (transactions.length > 0) {
    console.log(`\nTransactions compared with dqlite:\n\n${formatTransactions(transactions)}`);
  }
  if (outcome.files.length > 0) console.log(`\n${formatFiles(outcome.files)}`);
  if (outcome.sidecar.length > 0)
    console.log(`\n${formatTable(['sidecar', 'measured'], outcome.sidecar)}`);
  for (const problem of wrong) console.error(`WRONG: ${problem}`);
  if (wrong.length === 0 && outcome.stages.length > 0)
    console.log('\nThe check of the clusters found no lost or duplicated rows.');
}

/**
 * Returns the exit code. Lost or duplicated rows always give 1. Failed measurements, and workloads
 * that have become slower, give 1 only with `--assert`.
 */
function exitCode(options: Options, { stages, earlier, wrong }: Outcome): number {
  if (wrong.length > 0) return 1;
  if (!options.assert) return 0;
  const slower = earlier === null ? [] : stages.flatMap((stage) => slowerRows(stage, earlier));
  if (slower.length > 0)
    console.error(`Slower than ${earlier}: ${[...new Set(slower)].join(', ')}`);
  return slower.length > 0 || stages.some(({ rows }) => problemsOf(rows).length > 0) ? 1 : 0;
}

function showProgress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001B[K${text}`);
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
