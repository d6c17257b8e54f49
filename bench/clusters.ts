/** What the stages of a run share: they start clusters, measure them and check their rows. */
import { mkdtemp } from 'node:fs/promises';
import path from 'node:path';

import { ROOT } from '../scripts/root.ts';
import type { Failovers } from './failover.ts';
import type { Options } from './options.ts';
import type { Stage } from './report.ts';
import {
  type Contender,
  type LoadProcess,
  measureRounds,
  type RowSamples,
  warmUp,
} from './rounds.ts';
import { type Cluster, findRoles, urlOf } from './systems/cluster.ts';
import { compareRows, prepareCluster } from './systems/fixture.ts';
import type { Network } from './systems/network.ts';
import { startQuorlite } from './systems/quorlite.ts';
import { startRqlite } from './systems/rqlite.ts';
import { makeCertificate } from './systems/tls.ts';
import type { Workload } from './workloads/workload.ts';

/** Receives progress messages. */
export type Progress = (text: string) => void;

const QUORLITE = 'quorlite';
/** The read consistency level of the final row count, which must see every acknowledged write. */
const COUNT_LEVEL = 'strong';

/** State shared by all stages of a run. */
export interface Run {
  readonly options: Options;
  readonly signal: AbortSignal;
  readonly progress: Progress;
  readonly load: LoadProcess;
  readonly directory: string;
  readonly earlier: Build | null;
  readonly rqlite: Rqlite | null;
  readonly failovers: Map<string, Failovers>;
  readonly wrong: string[];
  /** The running clusters that have already been warmed up. */
  readonly warm: Set<Contender>;
}

/** A built copy of the repository, and its name in the tables. */
export interface Build {
  readonly name: string;
  readonly root: string;
}

/** rqlite's server program, and its name in the tables. */
export interface Rqlite {
  readonly name: string;
  readonly binary: string;
}

/** A contender that is a real database. Its failover is measured, and its rows are checked. */
export interface Database extends Contender {
  readonly cluster: Cluster;
}

/** What makes clusters slower than they are on this machine. */
export interface Conditions {
  /** Added to each sync of quorlite. */
  readonly syncDelayMs: number;
  readonly network?: Network;
}

/** The machine as it is. */
export const FAST: Conditions = { syncDelayMs: 0 };

/** Starts a cluster with its tables. It runs until `resources` are disposed. */
export type Start = (resources: AsyncDisposableStack) => Promise<Database>;

/** Returns this checkout's cluster, followed by the other quorlite clusters to compare it with. */
export function variantsOf(run: Run, conditions: Conditions): readonly Start[] {
  const variant =
    ({ name, root }: Build, isSecure = false): Start =>
    async (resources) => {
      run.progress(`starting ${name}`);
      const directory = await mkdtemp(path.join(run.directory, 'quorlite-'));
      const program = path.join(root, 'dist/cli/main.js');
      const tls = isSecure ? makeCertificate(resources) : null;
      const settings = { ...conditions, name, nodes: run.options.nodes, directory, tls, program };
      return prepare(run, resources.use(await startQuorlite(settings)));
    };
  const { systems } = run.options;
  const variants = [variant({ name: QUORLITE, root: ROOT })];
  if (run.earlier !== null) variants.push(variant(run.earlier));
  if (systems.has('tls')) variants.push(variant({ name: 'quorlite, TLS', root: ROOT }, true));
  if (systems.has('changes')) {
    variants.push(async (resources) => {
      const recording = await variant({ name: 'quorlite, changes', root: ROOT })(resources);
      await keepChanges(recording.cluster);
      return recording;
    });
  }
  return variants;
}

/** Returns rqlite's cluster, if the run has one. */
export function rivalsOf(run: Run, network?: Network): readonly Start[] {
  const { rqlite, options } = run;
  if (rqlite === null) return [];
  const start: Start = async (resources) => {
    run.progress('starting rqlite');
    const directory = await mkdtemp(path.join(run.directory, 'rqlite-'));
    const settings = { ...rqlite, nodes: options.nodes, directory, network };
    return prepare(run, resources.use(await startRqlite(settings)));
  };
  return [start];
}

/** Starts clusters one after the other. */
export async function startAll(
  starts: readonly Start[],
  resources: AsyncDisposableStack,
): Promise<readonly Database[]> {
  const started: Database[] = [];
  for (const start of starts) started.push(await start(resources));
  return started;
}

/** Returns the names for a stage's table. This checkout must be the first. */
export function namesOf([, ...rivals]: readonly Pick<Contender, 'name'>[]): Pick<
  Stage,
  'ours' | 'rivals'
> {
  return { ours: QUORLITE, rivals: rivals.map(({ name }) => name) };
}

/** Warms the clusters up, unless they are warm, and measures the workloads. */
export async function measure(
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

/** Notes in `run.wrong` if a node has other rows than were acknowledged. */
export async function checkRows(run: Run, { cluster, acknowledged }: Database): Promise<void> {
  run.progress(`counting rows of ${cluster.name}`);
  await findRoles(cluster, run.signal);
  run.wrong.push(...(await compareRows(cluster, acknowledged, COUNT_LEVEL)));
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
