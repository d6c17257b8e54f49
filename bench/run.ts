import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { Child } from './child.ts';
import { type Failovers, measureFailovers } from './failover.ts';
import { LibraryComparison, type LibrarySamples } from './library.ts';
import { describeMachine, type Machine } from './machine.ts';
import type { Options, Timing } from './options.ts';
import { PlainBaseline, type PlainSamples } from './plain.ts';
import type { Pair } from './report.ts';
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
import { type Cluster, findRoles, urlOf } from './systems/cluster.ts';
import { compareRows, prepareCluster } from './systems/fixture.ts';
import { type QuorliteSettings, startQuorlite } from './systems/quorlite.ts';
import { downloadRqlite, RQLITE_VERSION } from './systems/rqlite-download.ts';
import { startRqlite } from './systems/rqlite.ts';
import { makeCertificate } from './systems/tls.ts';
import { TransactionComparison, type TransactionSamples } from './transactions/comparison.ts';
import { isWrite, type Workload } from './workloads/workload.ts';

/** The results of one benchmark stage, printed as one table. */
export interface Stage {
  readonly pair: Pair;
  readonly syncDelayMs: number;
  readonly rows: readonly RowSamples[];
}

/** All results of a benchmark run. */
export interface Outcome {
  readonly machine: Machine;
  readonly stages: readonly Stage[];
  readonly plain: readonly PlainSamples[];
  readonly library: readonly LibrarySamples[];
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
const TLS = 'quorlite, TLS';
const CHANGES = 'quorlite, changes';
const RQLITE = `rqlite ${RQLITE_VERSION}`;
const NODES = 3;
/** The read consistency level of the final row count, which must see every acknowledged write. */
const COUNT_LEVEL = 'strong';

/** Runs the benchmark. Stops all its processes and removes its files, even on failure. */
export async function runBenchmark(
  options: Options,
  signal: AbortSignal,
  progress: Progress,
): Promise<Outcome> {
  const files = options.resqlite === null ? null : readBenchmarkFiles(options.resqlite);
  await using resources = new AsyncDisposableStack();
  const directory = await mkdtemp(path.join(options.data ?? tmpdir(), 'quorlite-bench-'));
  resources.defer(async () => rm(directory, { recursive: true, force: true }));
  const load: LoadProcess = resources.use(
    new Child('load', new URL('./load/process.ts', import.meta.url)),
  );
  // On interruption, kill the load generator instead of waiting for the current measurement.
  signal.addEventListener('abort', () => void load[Symbol.asyncDispose]());
  const found = { failovers: new Map<string, Failovers>(), wrong: [], warm: new Set<Contender>() };
  const run: Run = { options, signal, progress, load, directory, ...found };
  const machine = describeMachine(directory);
  const rival = await startRival(run, resources);
  const first = await firstStage(run, rival);
  const delayed = await delayedStage(run, rival);
  if (rival !== null) await checkRows(run, rival);
  const library = options.systems.has('library') ? await compareLibrary(run) : [];
  const transactions = options.systems.has('dqlite') ? await compareTransactions(run) : [];
  return {
    machine,
    stages: [first.stage, delayed].filter((stage) => stage !== null),
    plain: first.plain,
    library,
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
  readonly failovers: Map<string, Failovers>;
  readonly wrong: string[];
  /** The running clusters that have already been warmed up. */
  readonly warm: Set<Contender>;
}

/** Runs all selected workloads on quorlite, rqlite and plain SQLite. */
async function firstStage(
  run: Run,
  rival: Contender | null,
): Promise<{ stage: Stage; plain: readonly PlainSamples[] }> {
  const { systems, selection, timing } = run.options;
  await using resources = new AsyncDisposableStack();
  const plain = systems.has('sqlite')
    ? resources.use(new PlainBaseline(selection.workloads))
    : null;
  await plain?.open(run.directory);
  const ours = systems.has('quorlite')
    ? await startOurs(run, resources, { name: QUORLITE, syncDelayMs: 0, tls: null })
    : null;
  const contenders = [ours, rival].filter((each) => each !== null);
  const onRound = async (): Promise<void> => plain?.measure(timing.plainMs);
  // `ratioMin` is a performance target relative to rqlite. Drop it if rqlite is not measured.
  const workloads = systems.has('rqlite')
    ? selection.workloads
    : selection.workloads.map((workload) => ({ ...workload, ratioMin: null }));
  const rows = await measure(run, contenders, workloads, onRound);
  if (selection.failover) {
    for (const { cluster } of contenders) await failover(run, cluster);
  }
  if (ours !== null) await checkRows(run, ours);
  run.wrong.push(...((await plain?.compareRows()) ?? []));
  const pair =
    ours === null
      ? { ours: rival?.cluster.name ?? QUORLITE, rival: null }
      : { ours: QUORLITE, rival: rival?.cluster.name ?? null };
  return { stage: { pair, syncDelayMs: 0, rows }, plain: plain?.samples ?? [] };
}

/** Runs the write workloads with delayed disk syncs. Returns null if this was not requested. */
async function delayedStage(run: Run, rival: Contender | null): Promise<Stage | null> {
  const { systems, selection, syncDelayMs, quick } = run.options;
  // Keep only write workloads, because a slow disk does not affect reads. With `--quick`, also skip
  // the workloads that send their writes to a follower.
  const workloads = selection.workloads.filter(
    ({ operation, role }) => isWrite(operation) && (role === 'leader' || !quick),
  );
  if (syncDelayMs === 0 || workloads.length === 0 || !systems.has('quorlite')) return null;
  await using resources = new AsyncDisposableStack();
  const name = `${QUORLITE} +${syncDelayMs} ms`;
  const ours = await startOurs(run, resources, { name, syncDelayMs, tls: null });
  const contenders = [ours, rival].filter((each) => each !== null);
  const rows = await measure(run, contenders, workloads, async () => undefined);
  await checkRows(run, ours);
  return { pair: { ours: name, rival: rival?.cluster.name ?? null }, syncDelayMs, rows };
}

/** Compares inserts made inside the leader's process with inserts over HTTP. */
async function compareLibrary(run: Run): Promise<readonly LibrarySamples[]> {
  await using applications = new Applications();
  await applications.open(path.join(run.directory, 'inserts'));
  const library = new LibraryComparison(applications);
  await repeat(run, 'library', (timing) => library.measure(run.load, timing));
  return library.samples;
}

/** Compares interactive transactions on quorlite and dqlite. */
async function compareTransactions(run: Run): Promise<readonly TransactionSamples[]> {
  const { directory, options, signal } = run;
  await using applications = new Applications();
  await applications.open(path.join(directory, 'transactions'));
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

async function startOurs(
  run: Run,
  resources: AsyncDisposableStack,
  settings: Pick<QuorliteSettings, 'name' | 'syncDelayMs' | 'tls'>,
): Promise<Contender> {
  run.progress(`starting ${settings.name}`);
  const directory = path.join(run.directory, `${settings.name}-data`);
  return prepare(run, resources.use(await startQuorlite({ ...settings, nodes: NODES, directory })));
}

async function startRival(run: Run, resources: AsyncDisposableStack): Promise<Contender | null> {
  const { systems } = run.options;
  if (systems.has('tls')) {
    return startOurs(run, resources, {
      name: TLS,
      syncDelayMs: 0,
      tls: makeCertificate(resources),
    });
  }
  if (systems.has('changes')) {
    const ours = await startOurs(run, resources, { name: CHANGES, syncDelayMs: 0, tls: null });
    await keepChanges(ours.cluster);
    return ours;
  }
  if (!systems.has('rqlite')) return null;
  run.progress('starting rqlite');
  const binary = await downloadRqlite();
  const directory = path.join(run.directory, 'rqlite');
  const settings = { name: RQLITE, nodes: NODES, directory, binary };
  return prepare(run, resources.use(await startRqlite(settings)));
}

async function keepChanges({ nodes: [node] }: Cluster): Promise<void> {
  const answer = await fetch(`${node === undefined ? '' : urlOf(node)}/databases/main`, {
    method: 'PUT',
    body: '{"changes":true}',
  });
  if (!answer.ok) throw new Error(`Cannot enable change capture: ${await answer.text()}`);
}

async function prepare(run: Run, cluster: Cluster): Promise<Contender> {
  await prepareCluster(cluster, run.signal);
  return { cluster, acknowledged: { person: 0, batch: 0, uncertain: false } };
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

async function checkRows(run: Run, { cluster, acknowledged }: Contender): Promise<void> {
  run.progress(`counting rows of ${cluster.name}`);
  await findRoles(cluster, run.signal);
  run.wrong.push(...(await compareRows(cluster, acknowledged, COUNT_LEVEL)));
}
