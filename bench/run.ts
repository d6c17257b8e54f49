import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { bundle } from '../scripts/bundle.ts';
import { checkout } from '../scripts/release/checkout.ts';
import { ROOT } from '../scripts/root.ts';
import { Child } from './child.ts';
import { type Failovers, measureFailovers } from './failover.ts';
import { LibraryComparison, type LibrarySamples } from './library.ts';
import { measureLongScan, type ScanTimes } from './long-scan.ts';
import { describeMachine, type Machine } from './machine.ts';
import { measureMemory, type MemoryFigures } from './memory.ts';
import type { Options, Timing } from './options.ts';
import { PlainBaseline, type PlainSamples } from './plain.ts';
import type { Stage } from './report.ts';
import { type FileSamples, measureFiles, readBenchmarkFiles } from './resqlite.ts';
import {
  type Contender,
  type LoadProcess,
  measureRounds,
  type RowSamples,
  warmUp,
} from './rounds.ts';
import { measureSidecar, type SidecarFigure } from './sidecar.ts';
import { Applications } from './systems/applications.ts';
import { type Cluster, findRoles, type ServerNode, urlOf } from './systems/cluster.ts';
import { compareRows, execute, prepareCluster } from './systems/fixture.ts';
import { startFloor } from './systems/floor.ts';
import { type QuorliteSettings, startQuorlite } from './systems/quorlite.ts';
import { nameOfRqlite, startRqlite } from './systems/rqlite.ts';
import { makeCertificate } from './systems/tls.ts';
import { type AgainstSamples, measureAgainst, noSamples } from './transactions/against.ts';
import { TransactionComparison, type TransactionSamples } from './transactions/comparison.ts';
import { MIXED } from './workloads/large.ts';
import { accountStatements, LARGE_ROWS, SMALL_ROWS } from './workloads/schema.ts';
import { isWrite, type Workload } from './workloads/workload.ts';

/** All results of a benchmark run. */
export interface Outcome {
  readonly machine: Machine;
  readonly stages: readonly Stage[];
  /** The name of the commit of `--against` in the stages, or null. */
  readonly earlier: string | null;
  readonly plain: readonly PlainSamples[];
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

/** Receives progress messages. */
export type Progress = (text: string) => void;

const QUORLITE = 'quorlite';
/** The read consistency level of the final row count, which must see every acknowledged write. */
const COUNT_LEVEL = 'strong';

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
  const run: Run = { options, signal, progress, load, directory, earlier, ...found };
  const machine = describeMachine(directory);
  const rivals = resources.use(new AsyncDisposableStack());
  const others = rqlite === null ? [] : [await prepareRqlite(run, rivals, rqlite)];
  const first = await firstStage(run, others);
  const delayed = await delayedStage(run, others);
  for (const each of others) await checkRows(run, each);
  await rivals.disposeAsync();
  const { memory, large, scan } = await freshStage(run, rqlite);
  const library = options.systems.has('library') ? await compareLibrary(run) : [];
  const transactions = options.systems.has('dqlite') ? await compareTransactions(run) : [];
  return {
    machine,
    stages: [first.stage, delayed, large].filter((stage) => stage !== null),
    earlier: earlier?.name ?? null,
    plain: first.plain,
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

/** State shared by all stages of a run. */
interface Run {
  readonly options: Options;
  readonly signal: AbortSignal;
  readonly progress: Progress;
  readonly load: LoadProcess;
  readonly directory: string;
  readonly earlier: Build | null;
  readonly failovers: Map<string, Failovers>;
  readonly wrong: string[];
  /** The running clusters that have already been warmed up. */
  readonly warm: Set<Contender>;
}

/** A built copy of the repository, and its name in the tables. */
interface Build {
  readonly name: string;
  readonly root: string;
}

/** rqlite's server program, and its name in the tables. */
interface Rqlite {
  readonly name: string;
  readonly binary: string;
}

/** A contender that is a real database. Its failover is measured, and its rows are checked. */
interface Database extends Contender {
  readonly cluster: Cluster;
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
  const ours = systems.has('quorlite') ? await startVariants(run, resources, 0) : [];
  const contenders: Contender[] = [...ours, ...others];
  if (floor) contenders.push(await startFloor(run.directory, resources));
  const onRound = async (): Promise<void> => plain?.measure(timing.plainMs);
  const rows = await measure(run, contenders, selection.workloads, onRound);
  if (selection.failover) {
    for (const { cluster } of [...ours, ...others]) await failover(run, cluster);
  }
  for (const each of ours) await checkRows(run, each);
  run.wrong.push(...((await plain?.compareRows()) ?? []));
  return { stage: { ...namesOf(contenders), syncDelayMs: 0, rows }, plain: plain?.samples ?? [] };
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
  const ours = await startVariants(run, resources, syncDelayMs);
  const contenders = [...ours, ...others];
  const rows = await measure(run, contenders, workloads, async () => undefined);
  for (const each of ours) await checkRows(run, each);
  return { ...namesOf(contenders), syncDelayMs, rows };
}

/** Measures memory, and then large tables, on clusters that have done nothing else. */
async function freshStage(
  run: Run,
  rqlite: Rqlite | null,
): Promise<Pick<Outcome, 'memory' | 'scan'> & { readonly large: Stage | null }> {
  const { selection, systems, memoryLoadMs: loadMs } = run.options;
  const none = { memory: [], scan: null, large: null };
  if (!systems.has('quorlite') || !(selection.memory || selection.large)) return none;
  await using resources = new AsyncDisposableStack();
  const all = [...(await startVariants(run, resources, 0))];
  if (rqlite !== null) all.push(await prepareRqlite(run, resources, rqlite));
  run.progress('measuring memory');
  const memory = selection.memory ? await measureMemory(all, { ...run, loadMs }) : [];
  for (const each of all) await checkRows(run, each);
  if (!selection.large) return { ...none, memory };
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
  return { memory, scan, large: { ...namesOf(all), syncDelayMs: 0, rows } };
}

function namesOf([, ...rivals]: readonly Contender[]): Pick<Stage, 'ours' | 'rivals'> {
  return { ours: QUORLITE, rivals: rivals.map(({ name }) => name) };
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

/** Starts this checkout's cluster, followed by the other quorlite clusters to compare it with. */
async function startVariants(
  run: Run,
  resources: AsyncDisposableStack,
  syncDelayMs: number,
): Promise<readonly Database[]> {
  const start = async ({ name, root }: Build, tls: QuorliteSettings['tls']): Promise<Database> => {
    run.progress(`starting ${name}`);
    const directory = await mkdtemp(path.join(run.directory, 'quorlite-'));
    const program = path.join(root, 'dist/cli/main.js');
    const settings = { name, nodes: run.options.nodes, directory, syncDelayMs, tls, program };
    return prepare(run, resources.use(await startQuorlite(settings)));
  };
  const { systems } = run.options;
  const started = [await start({ name: QUORLITE, root: ROOT }, null)];
  if (run.earlier !== null) started.push(await start(run.earlier, null));
  if (systems.has('tls'))
    started.push(await start({ name: 'quorlite, TLS', root: ROOT }, makeCertificate(resources)));
  if (systems.has('changes')) {
    const recording = await start({ name: 'quorlite, changes', root: ROOT }, null);
    await keepChanges(recording.cluster);
    started.push(recording);
  }
  return started;
}

async function prepareRqlite(
  run: Run,
  resources: AsyncDisposableStack,
  rqlite: Rqlite,
): Promise<Database> {
  run.progress('starting rqlite');
  const directory = await mkdtemp(path.join(run.directory, 'rqlite-'));
  const { nodes } = run.options;
  return prepare(run, resources.use(await startRqlite({ ...rqlite, nodes, directory })));
}

async function keepChanges({ nodes: [node] }: Cluster): Promise<void> {
  const answer = await fetch(`${node === undefined ? '' : urlOf(node)}/databases/main`, {
    method: 'PUT',
    body: '{"changes":true}',
  });
  if (!answer.ok) throw new Error(`Cannot enable change capture: ${await answer.text()}`);
}

async function prepare(run: Run, cluster: Cluster): Promise<Database> {
  await prepareCluster(cluster, run.signal);
  return {
    cluster,
    name: cluster.name,
    acknowledged: { person: 0, batch: 0, uncertain: false },
    roles: (signal) => findRoles(cluster, signal),
    runs: () => true,
  };
}

async function measure(
  run: Run,
  contenders: readonly Contender[],
  workloads: readonly Workload[],
  onRound: () => Promise<void>,
): Promise<readonly RowSamples[]> {
  if (workloads.length === 0 || contenders.length === 0) return [];
  const { load, signal, progress } = run;
  const { timing } = run.options;
  const settings = { contenders, workloads, timing, load, signal, onRow: progress, onRound };
  await warmUp({ ...settings, contenders: contenders.filter((each) => !run.warm.has(each)) });
  for (const each of contenders) run.warm.add(each);
  return measureRounds(settings);
}

async function failover(run: Run, cluster: Cluster): Promise<void> {
  run.progress(`killing leaders of ${cluster.name}`);
  const result = await measureFailovers(cluster, run.options.timing.kills, run.signal);
  run.failovers.set(cluster.name, result);
  if (result.lost.length > 0) {
    run.wrong.push(`${cluster.name} lost ${result.lost.length} acknowledged writes in failovers`);
  }
}

async function checkRows(run: Run, { cluster, acknowledged }: Database): Promise<void> {
  run.progress(`counting rows of ${cluster.name}`);
  await findRoles(cluster, run.signal);
  run.wrong.push(...(await compareRows(cluster, acknowledged, COUNT_LEVEL)));
}
