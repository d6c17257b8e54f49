/**
 * In each round, the systems take turns on every workload. Temporary load on the machine then
 * affects all of them, so the ratios stay valid even when the absolute figures vary.
 */
import type { Child } from './child.ts';
import type { LoadJob, LoadReport, LoadResult } from './load/job.ts';
import type { Timing } from './options.ts';
import { type Roles, targetOf } from './systems/cluster.ts';
import { type Acknowledged, acknowledge } from './systems/fixture.ts';
import { LARGE_ROWS } from './workloads/schema.ts';
import type { Workload } from './workloads/workload.ts';

/** A system under test and the number of rows it has acknowledged. */
export interface Contender {
  readonly name: string;
  readonly acknowledged: Acknowledged;
  /** Waits until the system is ready, and returns its nodes. */
  roles(signal: AbortSignal): Promise<Roles>;
  /** Whether the system can run a workload. */
  runs(workload: Load): boolean;
}

type Load = Pick<Workload, 'role' | 'clients' | 'operation' | 'ratePerSecond'>;

/** One measurement. If it failed, it has an error message instead of a result. */
export type Sample = { readonly round: number; readonly cluster: string } & (
  | { readonly result: LoadResult; readonly problem: null }
  | { readonly result: null; readonly problem: string }
);

/** The samples of one workload (a table row), from all rounds and clusters. */
export interface RowSamples {
  readonly workload: Workload;
  readonly samples: readonly Sample[];
}

/** The load generator process. */
export type LoadProcess = Child<LoadJob, LoadReport>;

/** The settings for `measureRounds`. */
export interface RoundsSettings {
  readonly contenders: readonly Contender[];
  readonly workloads: readonly Workload[];
  readonly timing: Timing;
  readonly load: LoadProcess;
  readonly signal: AbortSignal;
  /** Called with a progress message before each workload. */
  readonly onRow: (text: string) => void;
  /** Called at the end of each round. */
  readonly onRound: () => Promise<void>;
}

/** Measures every workload on every cluster in every round. */
export async function measureRounds(settings: RoundsSettings): Promise<readonly RowSamples[]> {
  const { contenders, workloads, timing, signal } = settings;
  const rows = workloads.map((workload) => ({ workload, samples: new Array<Sample>() }));
  for (let round = 0; round < timing.rounds; round++) {
    for (const { workload, samples } of rows) {
      settings.onRow(`round ${round + 1} of ${timing.rounds}: ${workload.name}`);
      // Reverse the order of the clusters in every other round, so that any effect of running
      // second, such as the state of the caches, applies to all.
      const able = contenders.filter((each) => each.runs(workload));
      for (const contender of round % 2 === 0 ? able : able.toReversed()) {
        signal.throwIfAborted();
        samples.push(await measureRow(settings, contender, workload, round));
      }
    }
    await settings.onRound();
  }
  return rows;
}

/** Unmeasured workloads that warm up each cluster's code and caches. */
const WARM_UP: readonly Load[] = [
  { role: 'leader', clients: 16, operation: { kind: 'mixed', rows: LARGE_ROWS } },
  { role: 'leader', clients: 16, operation: { kind: 'insert' } },
  { role: 'leader', clients: 1, operation: { kind: 'insert' } },
  { role: 'follower', clients: 16, operation: { kind: 'insert' } },
  { role: 'leader', clients: 4, operation: { kind: 'transaction', rows: 100 } },
  { role: 'leader', clients: 16, operation: { kind: 'point-read', level: 'weak', form: 'text' } },
  { role: 'leader', clients: 4, operation: { kind: 'scan', level: 'none' } },
  {
    role: 'follower',
    clients: 16,
    operation: { kind: 'point-read', level: 'linearizable', form: 'text' },
  },
];

/**
 * Warms up the servers by running each kind of operation on the nodes where it will be measured.
 * V8's JIT compiler needs several seconds to optimize the code. Without this warm-up, compilation
 * took 15 % of a server's CPU time in the first round.
 */
export async function warmUp(settings: RoundsSettings): Promise<void> {
  const { contenders, workloads, signal, onRow } = settings;
  const timing = { ...settings.timing, warmUpMs: 0, measureMs: settings.timing.settleMs };
  const needed = WARM_UP.filter(({ role, operation: { kind } }) =>
    workloads.some((each) => each.role === role && each.operation.kind === kind),
  );
  for (const contender of contenders) {
    const { name } = contender;
    for (const workload of needed.filter((each) => contender.runs(each))) {
      onRow(`warming up ${name}`);
      signal.throwIfAborted();
      const { problem } = await measureRow({ ...settings, timing }, contender, workload, 0);
      if (problem !== null) throw new Error(`Cannot warm up ${name}: ${problem}`);
    }
  }
}

/** Measures one workload on one cluster. */
export async function measureRow(
  { timing, load, signal }: Pick<RoundsSettings, 'timing' | 'load' | 'signal'>,
  contender: Contender,
  { role, clients, operation, ratePerSecond }: Load,
  round: number,
): Promise<Sample> {
  const { name, acknowledged } = contender;
  const roles = await contender.roles(signal);
  const report = await load.ask({
    target: targetOf(roles, role).target,
    clients,
    operation,
    ratePerSecond,
    warmUpMs: timing.warmUpMs,
    measureMs: timing.measureMs,
    pids: [roles.leader, ...roles.followers].map(({ pid }) => pid),
  });
  const sample = { round, cluster: name };
  if (report.kind === 'failed') {
    acknowledged.uncertain = true;
    return { ...sample, result: null, problem: report.message };
  }
  acknowledge(acknowledged, operation, report.result.acknowledged);
  return { ...sample, result: report.result, problem: null };
}
