/** Runs one plan: whole nodes under faults, driven through the SDK. */

import { shortenBudgets } from '../common/budgets.ts';
import { banNondeterminism } from '../common/globals.ts';
import { watchCatalogViews } from './catalog-views.ts';
import { Cluster } from './cluster.ts';
import { undoIntercepts } from './intercept.ts';
import { watchPhases } from './phases.ts';
import type { Plan } from './plan.ts';
import { delayCatalogs } from './stale-catalogs.ts';
import { States } from './states.ts';
import type { Story } from './story.ts';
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

/** Options of `run`. */
export interface RunOptions {
  /** Gets each line of the trace. */
  readonly print?: ((line: string) => void) | null;
  /** Whether the first violation ends the run. A broken cluster can take minutes to finish. */
  readonly untilFailure?: boolean;
}

/** Runs a story. Nothing else may run in this thread meanwhile: real timers and clocks throw. */
export async function run(
  story: Story,
  plan: Plan,
  { print = null, untilFailure = false }: RunOptions = {},
): Promise<Report> {
  const world = new World(plan, print);
  world.onViolation = () => (world.isAbandoned = untilFailure);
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
    // A cluster and its clone use the same groups and indexes at the same time.
    ...(plan.clones === undefined ? [states.watch(world)] : []),
    giveUpAtRandom(world),
    ...(plan.teams === undefined ? [] : [watchMoves(cluster, states)]),
  ];
  try {
    await world.run(story.script(cluster, states));
  } catch (error) {
    onRejection(error);
  } finally {
    ban.lift();
    undoIntercepts();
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
