/** Runs one plan: whole nodes under faults, driven through the SDK. */

import { shortenBudgets } from '../common/budgets.ts';
import { banNondeterminism } from '../common/globals.ts';
import { checkArchive } from './archived.ts';
import { checkAtRest } from './at-rest.ts';
import { Audit } from './audit.ts';
import { tellBackground } from './background/story.ts';
import { watchCatalogViews } from './catalog-views.ts';
import { clientsOf, RECORDED } from './clients.ts';
import { tellClones } from './clones/story.ts';
import { Cluster } from './cluster.ts';
import { PAIR_TABLE } from './connection.ts';
import { tellCrowded } from './crowded/story.ts';
import { tellDisks } from './disks/story.ts';
import { SCRIPTS } from './drills/scripts.ts';
import { DrillSteps } from './drills/steps.ts';
import { tellEras } from './eras/story.ts';
import { Faults } from './faults.ts';
import { checkHistories } from './histories.ts';
import { LEDGER_TABLE } from './ledger.ts';
import { LIMITED } from './limits.ts';
import type { Machine, Running } from './machine.ts';
import { MIGRATED } from './migrations.ts';
import { watchPhases } from './phases.ts';
import type { Plan } from './plan.ts';
import { isMishap } from './renewal/mishap-names.ts';
import { tellMishap } from './renewal/mishaps.ts';
import { tellRenewal } from './renewal/story.ts';
import { SESSION_TABLES, SHARED } from './sessions.ts';
import { tellSpace } from './space/story.ts';
import { delayCatalogs } from './stale-catalogs.ts';
import { States } from './states.ts';
import { checkPlaced } from './teams/placed.ts';
import { WANDERER, WANDERER_SETTINGS } from './teams/wanderer.ts';
import { watchMoves } from './teams/watch.ts';
import { type Violation, World } from './world.ts';

/** The result of a run. */
export interface Report {
  readonly violations: readonly Violation[];
  readonly counts: Readonly<Record<string, number>>;
  /** A hash of the trace. */
  readonly hash: number;
  readonly ranMs: number;
}

/**
 * Runs `plan`, and passes each line of its trace to `print`. Nothing else may run in this thread
 * meanwhile, because real timers and clocks throw.
 */
export async function run(
  plan: Plan,
  print: ((line: string) => void) | null = null,
  onViolation: (violation: Violation) => void = () => {},
): Promise<Report> {
  const world = new World(plan, print);
  world.onViolation = onViolation;
  const onRejection = (error: unknown): void =>
    world.violate('running', `unhandled: ${error instanceof Error ? error.stack : String(error)}`);
  process.on('unhandledRejection', onRejection);
  const ban = banNondeterminism();
  const hasEras = plan.disasters.length > 0;
  const cluster = new Cluster(world, hasEras && plan.hasArchive ? { at: null } : undefined);
  const states = new States();
  const patches = [
    watchPhases(world),
    ...(plan.skipsViews ? [] : [watchCatalogViews(world)]),
    delayCatalogs(cluster),
    // The clusters of that story use the same groups and indexes at the same time.
    ...(plan.clones === undefined ? [states.watch(world)] : []),
    giveUpAtRandom(world),
    ...(plan.teams === undefined ? [] : [watchMoves(cluster, states)]),
  ];
  try {
    const tell = hasEras ? tellEras : plan.tight === null ? story : tellSpace;
    await world.run(tell(cluster, states));
  } catch (error) {
    onRejection(error);
  } finally {
    ban.lift();
    for (const undo of patches.toReversed()) undo();
    process.off('unhandledRejection', onRejection);
  }
  const { violations, counts, hash, now: ranMs } = world;
  return { violations, counts, hash, ranMs };
}

function giveUpAtRandom(world: World): () => void {
  const random = world.drawFor('budgets');
  return shortenBudgets({
    percent: world.plan.giveUpPercent,
    random: () => random,
    onGiveUp: (at) => world.count(`gave up at a ${at}`),
  });
}

async function story(cluster: Cluster, states: States): Promise<void> {
  const { world } = cluster;
  if (world.plan.crowding !== undefined) return tellCrowded(cluster, world.plan.crowding);
  if (world.plan.clones !== undefined) return tellClones(cluster, world.plan.clones);
  if (world.plan.outage !== undefined) return tellBackground(cluster, world.plan.outage);
  if (isMishap(world.plan.renewal)) return tellMishap(cluster, states, world.plan.renewal);
  if (world.plan.renewal !== undefined) return tellRenewal(cluster, states);
  if (world.plan.disks !== undefined) return tellDisks(cluster);
  await setUp(cluster);
  const faults = new Faults(cluster);
  const audit = new Audit(cluster, states);
  const workloads = [...clientsOf(cluster, states), audit];
  const working = Promise.all(workloads.map((workload) => workload.run()));
  const { drill, workMs } = world.plan;
  if (drill === undefined) await world.sleep(workMs);
  else await SCRIPTS[drill](new DrillSteps(cluster, states, faults));
  world.isWorking = false;
  world.note('run', 'the faults end');
  await Promise.all([faults.repairAll(), working]);
  if (world.plan.teams !== undefined) await checkPlaced(cluster, states);
  await checkAtRest(cluster);
  if (world.phases.length > 0)
    world.violate('available', `still under way: ${world.phases.join()}`);
  for (const workload of workloads) await workload.check();
  await checkHistories(cluster, states);
  await checkArchive(cluster, states, audit);
}

/** Waits for the cluster to form, and creates what the workloads need. */
async function setUp(cluster: Cluster): Promise<void> {
  const insist = async (
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> => {
    const complaint = await cluster.insist(machine, { client: 'setup', what, run });
    if (complaint !== null) throw new Error(complaint);
  };
  for (const machine of cluster.machines)
    await insist(machine, 'list', ({ db }) => db.databases.list());
  const first = cluster.machines[0] as Machine;
  await insist(first, 'add root', ({ db }) => db.users.add('*', { perms: ['all'] }));
  if (cluster.world.plan.volume !== undefined) return;
  for (const name of [...RECORDED.slice(1), LIMITED, MIGRATED, SHARED])
    await insist(first, `create ${name}`, ({ db }) => db.databases.create(name));
  await insist(first, 'create tables', ({ db }) =>
    db.database(SHARED).execute(`${SESSION_TABLES}; ${LEDGER_TABLE}; ${PAIR_TABLE}`),
  );
  if (cluster.world.plan.teams === undefined) return;
  await insist(first, `create ${WANDERER}`, ({ db }) =>
    db.databases.create(WANDERER, WANDERER_SETTINGS),
  );
  await insist(first, 'create its table', ({ db }) => db.database(WANDERER).execute(LEDGER_TABLE));
}
