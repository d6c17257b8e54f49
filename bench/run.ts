import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { bundle } from '../scripts/bundle.ts';
import { checkout } from '../scripts/release/checkout.ts';
import { ROOT } from '../scripts/root.ts';
import { Child } from './child.ts';
import {
  type Build,
  checkRows,
  type Database,
  FAST,
  measure,
  namesOf,
  type Progress,
  rivalsOf,
  type Run,
  startAll,
  variantsOf,
} from './clusters.ts';
import { networkStages, startStage } from './conditions.ts';
import { type Cost, measureCosts } from './cost/cost.ts';
import { type Failovers, measureFailovers } from './failover.ts';
import { LibraryComparison, type LibrarySamples } from './library.ts';
import { measureLongScan, type ScanTimes } from './long-scan.ts';
import { describeMachine, type Machine } from './machine.ts';
import { measureMemory, type MemoryFigures } from './memory.ts';
import type { Options, Timing } from './options.ts';
import { PlainBaseline, type PlainSamples } from './plain.ts';
import type { Stage } from './report.ts';
import { type FileSamples, measureFiles, readBenchmarkFiles } from './resqlite.ts';
import type { Contender, LoadProcess } from './rounds.ts';
import { measureSidecar, type SidecarFigure } from './sidecar.ts';
import { Applications } from './systems/applications.ts';
import { type Cluster, findRoles, type ServerNode } from './systems/cluster.ts';
import { execute } from './systems/fixture.ts';
import { startFloor } from './systems/floor.ts';
import { nameOfRqlite } from './systems/rqlite.ts';
import { type AgainstSamples, measureAgainst, noSamples } from './transactions/against.ts';
import { TransactionComparison, type TransactionSamples } from './transactions/comparison.ts';
import { MIXED } from './workloads/large.ts';
import { accountStatements, LARGE_ROWS, SMALL_ROWS } from './workloads/schema.ts';
import { isWrite } from './workloads/workload.ts';

/** All results of a benchmark run. */
export interface Outcome {
  readonly machine: Machine;
  readonly stages: readonly Stage[];
  /** The name of the commit of `--against` in the stages, or null. */
  readonly earlier: string | null;
  readonly plain: readonly PlainSamples[];
  readonly costs: readonly Cost[];
  readonly memory: readonly MemoryFigures[];
  readonly scan: ScanTimes | null;
  readonly library: readonly LibrarySamples[];
  /** Transactions in the library, beside those of the commit of `--against`. */
  readonly against: readonly AgainstSamples[];
  readonly transactions: readonly TransactionSamples[];
  readonly files: readonly FileSamples[];
  readonly sidecar: readonly SidecarFigure[];
  readonly failovers: ReadonlyMap<string, Failovers>;
  /** Messages about lost or duplicated rows. If there are any, the results are invalid. */
  readonly wrong: readonly string[];
}

/** Runs the benchmark. Stops all its processes and removes its files, even on failure. */
export async function runBenchmark(
  options: Options,
  signal: AbortSignal,
  progress: Progress,
): Promise<Outcome> {
  const files = options.resqlite === null ? null : readBenchmarkFiles(options.resqlite);
  const rqlite =
    options.rqlited === null
      ? null
      : { binary: options.rqlited, name: nameOfRqlite(options.rqlited) };
  const earlier = await build(options, progress);
  await using resources = new AsyncDisposableStack();
  const directory = await mkdtemp(path.join(options.data ?? tmpdir(), 'quorlite-bench-'));
  resources.defer(async () => rm(directory, { recursive: true, force: true }));
  const load: LoadProcess = resources.use(
    new Child('load', new URL('./load/process.ts', import.meta.url)),
  );
  // On interruption, kill the load generator instead of waiting for the current measurement.
  signal.addEventListener('abort', () => void load[Symbol.asyncDispose]());
  const found = { failovers: new Map<string, Failovers>(), wrong: [], warm: new Set<Contender>() };
  const run: Run = { options, signal, progress, load, directory, earlier, rqlite, ...found };
  const machine = describeMachine(directory);
  const rivals = resources.use(new AsyncDisposableStack());
  const others = await startAll(rivalsOf(run), rivals);
  const first = await firstStage(run, others);
  const delayed = await delayedStage(run, others);
  for (const each of others) await checkRows(run, each);
  await rivals.disposeAsync();
  const separate = options.systems.has('quorlite') ? options.selection.separate : new Set();
  const start = separate.has('start') ? await startStage(run) : null;
  const networks = separate.has('network') ? await networkStages(run) : [];
  const costs = separate.has('cost') && process.platform === 'linux' ? await measureCosts(run) : [];
  const { memory, large, scan } = await freshStage(run);
  const library = options.systems.has('library') ? await compareLibrary(run) : [];
  const transactions = options.systems.has('dqlite') ? await compareTransactions(run) : [];
  return {
    machine,
    stages: [first.stage, delayed, start, ...networks, large].filter((stage) => stage !== null),
    earlier: earlier?.name ?? null,
    plain: first.plain,
    costs,
    memory,
    scan,
    library,
    against: options.systems.has('library') ? await compareWithEarlier(run) : [],
    transactions,
    files: files === null ? [] : await measureFiles(files, { ...run, ...options.timing }),
    sidecar: options.systems.has('sidecar')
      ? await measureSidecar(directory, options.quick, signal)
      : [],
    failovers: run.failovers,
    wrong: run.wrong,
  };
}

/** Builds this checkout and the commit of `--against`, so that both run in the same form. */
async function build({ against }: Options, progress: Progress): Promise<Build | null> {
  progress('building');
  await bundle();
  if (against === null) return null;
  const root = await checkout(against);
  return { name: path.basename(root).slice(0, 8), root };
}

/** Runs all selected workloads on all systems. */
async function firstStage(
  run: Run,
  others: readonly Database[],
): Promise<{ stage: Stage; plain: readonly PlainSamples[] }> {
  const { systems, floor, selection, timing } = run.options;
  await using resources = new AsyncDisposableStack();
  const plain = systems.has('sqlite')
    ? resources.use(new PlainBaseline(selection.workloads))
    : null;
  await plain?.open(run.directory);
  const ours = await startAll(systems.has('quorlite') ? variantsOf(run, FAST) : [], resources);
  const contenders: Contender[] = [...ours, ...others];
  if (floor) contenders.push(await startFloor(run.directory, resources));
  const onRound = async (): Promise<void> => plain?.measure(timing.plainMs);
  const rows = await measure(run, contenders, selection.workloads, onRound);
  if (selection.failover) {
    for (const { cluster } of [...ours, ...others]) await failover(run, cluster);
  }
  for (const each of ours) await checkRows(run, each);
  run.wrong.push(...((await plain?.compareRows()) ?? []));
  return { stage: { ...namesOf(contenders), condition: '', rows }, plain: plain?.samples ?? [] };
}

/** Runs the write workloads with delayed disk syncs. Returns null if this was not requested. */
async function delayedStage(run: Run, others: readonly Database[]): Promise<Stage | null> {
  const { systems, selection, syncDelayMs, quick } = run.options;
  // Keep only write workloads, because a slow disk does not affect reads. With `--quick`, also skip
  // the workloads that send their writes to a follower.
  const workloads = selection.workloads.filter(
    ({ operation, role }) => isWrite(operation) && (role === 'leader' || !quick),
  );
  if (syncDelayMs === 0 || workloads.length === 0 || !systems.has('quorlite')) return null;
  await using resources = new AsyncDisposableStack();
  const ours = await startAll(variantsOf(run, { syncDelayMs }), resources);
  const contenders = [...ours, ...others];
  const rows = await measure(run, contenders, workloads, async () => undefined);
  for (const each of ours) await checkRows(run, each);
  const condition = `With ${syncDelayMs} ms added to each sync of quorlite only`;
  return { ...namesOf(contenders), condition, rows };
}

/** Measures memory, and then large tables, on clusters that have done nothing else. */
async function freshStage(
  run: Run,
): Promise<Pick<Outcome, 'memory' | 'scan'> & { readonly large: Stage | null }> {
  const { selection, systems, memoryLoadMs: loadMs } = run.options;
  const { separate } = selection;
  const none = { memory: [], scan: null, large: null };
  if (!systems.has('quorlite') || !(separate.has('memory') || separate.has('large'))) return none;
  await using resources = new AsyncDisposableStack();
  const all = await startAll([...variantsOf(run, FAST), ...rivalsOf(run)], resources);
  run.progress('measuring memory');
  const memory = separate.has('memory') ? await measureMemory(all, { ...run, loadMs }) : [];
  for (const each of all) await checkRows(run, each);
  if (!separate.has('large')) return { ...none, memory };
  const leaders = new Map<string, ServerNode>();
  for (const { name, cluster } of all) {
    run.progress(`filling the large tables of ${name}`);
    const { leader } = await findRoles(cluster, run.signal);
    for (const sql of [SMALL_ROWS, LARGE_ROWS].flatMap(accountStatements))
      await execute(leader, [[sql]]);
    leaders.set(name, leader);
  }
  const scan = await measureLongScan(leaders, run.directory);
  const rows = await measure(run, all, MIXED, async () => undefined);
  return { memory, scan, large: { ...namesOf(all), condition: '', rows } };
}

/** Compares inserts made inside the leader's process with inserts over HTTP. */
async function compareLibrary(run: Run): Promise<readonly LibrarySamples[]> {
  await using applications = new Applications();
  await applications.open(path.join(run.directory, 'inserts'), ROOT);
  const library = new LibraryComparison(applications);
  await repeat(run, 'library', (timing) => library.measure(run.load, timing));
  return library.samples;
}

/** Compares interactive transactions in the library with those of the commit of `--against`. */
async function compareWithEarlier(run: Run): Promise<readonly AgainstSamples[]> {
  if (run.earlier === null) return [];
  await using ours = new Applications();
  await using earlier = new Applications();
  await ours.open(path.join(run.directory, 'ours'), ROOT);
  await earlier.open(path.join(run.directory, 'earlier'), run.earlier.root);
  await measureAgainst(noSamples(), [ours, earlier], run.options.timing.settleMs);
  const samples = noSamples();
  await repeat(run, 'transactions', ({ measureMs }) =>
    measureAgainst(samples, [ours, earlier], measureMs),
  );
  return samples;
}

/** Compares interactive transactions on quorlite and dqlite. */
async function compareTransactions(run: Run): Promise<readonly TransactionSamples[]> {
  const { directory, options, signal } = run;
  await using applications = new Applications();
  await applications.open(path.join(directory, 'transactions'), ROOT);
  await using transactions = new TransactionComparison(applications);
  run.progress('warming up transactions');
  await transactions.open(directory, options.timing.settleMs, signal);
  await repeat(run, 'transactions', (timing) => transactions.measure(timing));
  run.wrong.push(...(await transactions.compareCounters()));
  return transactions.samples;
}

async function repeat(
  { options: { timing }, signal, progress }: Run,
  name: string,
  measureRound: (timing: Timing) => Promise<void>,
): Promise<void> {
  for (let round = 0; round < timing.rounds; round++) {
    signal.throwIfAborted();
    progress(`round ${round + 1} of ${timing.rounds}: ${name}`);
    await measureRound(timing);
  }
}

async function failover(run: Run, cluster: Cluster): Promise<void> {
  run.progress(`killing leaders of ${cluster.name}`);
  const result = await measureFailovers(cluster, run.options.timing.kills, run.signal);
  run.failovers.set(cluster.name, result);
  if (result.lost.length > 0) {
    run.wrong.push(`${cluster.name} lost ${result.lost.length} acknowledged writes in failovers`);
  }
}
