/**
 * In each round, the systems take turns on every workload. Temporary load on the machine then
 * affects all of them, so the ratios stay valid even when the absolute figures vary.
 */
import type { Child } from './child.ts';
import type { LoadJob, LoadReport, LoadResult } from './load/job.ts';
import type { Timing } from './options.ts';
import { type Cluster, findRoles, targetOf } from './systems/cluster.ts';
import { type Acknowledged, acknowledge } from './systems/fixture.ts';
import type { Operation, Role, Workload } from './workloads/workload.ts';

/** A cluster under test and the number of rows it has acknowledged. */
export interface Contender {
  readonly cluster: Cluster;
  readonly acknowledged: Acknowledged;
}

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
  const untilMs = performance.now() + timing.budgetMs;
  for (let round = 0; round < timing.rounds; round++) {
    if (round > 0 && performance.now() > untilMs) break;
    for (const { workload, samples } of rows) {
      settings.onRow(`round ${round + 1} of ${timing.rounds}: ${workload.name}`);
      // Reverse the order of the clusters in every other round, so that any effect of running
      // second, such as the state of the caches, applies to both.
      for (const contender of round % 2 === 0 ? contenders : contenders.toReversed()) {
        signal.throwIfAborted();
        samples.push(await measureRow(settings, contender, workload, round));
      }
    }
    await settings.onRound();
  }
  return rows;
}

/** Unmeasured workloads that warm up each cluster's code and caches. */
const WARM_UP: readonly Pick<Workload, 'role' | 'clients' | 'operation' | 'rqliteOperation'>[] = [
  atNode('leader', 16, { kind: 'insert' }),
  atNode('leader', 1, { kind: 'insert' }),
  atNode('follower', 16, { kind: 'insert' }),
  atNode('leader', 4, { kind: 'transaction', rows: 100 }),
  atNode('leader', 16, { kind: 'point-read', level: 'weak', form: 'text' }),
  {
    ...atNode('follower', 16, { kind: 'point-read', level: 'linearizable', form: 'text' }),
    rqliteOperation: { kind: 'point-read', level: 'strong', form: 'text' },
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
    const { name } = contender.cluster;
    for (const each of needed) {
      onRow(`warming up ${name}`);
      signal.throwIfAborted();
      const workload: Workload = { ...each, name: 'warm-up', ratioMin: null, quick: true };
      const { problem } = await measureRow({ ...settings, timing }, contender, workload, 0);
      if (problem !== null) throw new Error(`Cannot warm up ${name}: ${problem}`);
    }
  }
}

function atNode(
  role: Role,
  clients: number,
  operation: Operation,
): Pick<Workload, 'role' | 'clients' | 'operation' | 'rqliteOperation'> {
  return { role, clients, operation, rqliteOperation: operation };
}

async function measureRow(
  { timing, load, signal }: RoundsSettings,
  { cluster, acknowledged }: Contender,
  workload: Workload,
  round: number,
): Promise<Sample> {
  const roles = await findRoles(cluster, signal);
  const asked = targetOf(roles, workload.role);
  const operation = cluster.operationOf(workload);
  const report = await load.ask({
    target: asked.target,
    clients: workload.clients,
    operation,
    warmUpMs: timing.warmUpMs,
    measureMs: timing.measureMs,
    pids: [roles.leader, ...roles.followers].map(({ pid }) => pid),
  });
  const sample = { round, cluster: cluster.name };
  if (report.kind === 'failed') {
    acknowledged.uncertain = true;
    return { ...sample, result: null, problem: report.message };
  }
  acknowledge(acknowledged, operation, report.result.acknowledged);
  return { ...sample, result: report.result, problem: null };
}
