/** Runs one plan: whole nodes under faults, driven through the SDK. */

import { shortenBudgets } from '../common/budgets.ts';
import { banNondeterminism } from '../common/globals.ts';
import { watchCatalogViews } from './catalog-views.ts';
import { Cluster } from './cluster.ts';
import { CopyTaker, type DiskCopy } from './consistent/copies.ts';
import { RecoveryJudge, type Verdict } from './consistent/judge.ts';
import { CopyRecovery } from './consistent/recovered.ts';
import { undoIntercepts } from './intercept.ts';
import { type Branch, BranchTaker } from './losses/branches.ts';
import { SurvivorCheck } from './losses/survivors.ts';
import { checkDivergences } from './other-branches.ts';
import { watchPhases } from './phases.ts';
import type { Plan } from './plan.ts';
import { releaseCombinedSignals } from './signals.ts';
import { delayCatalogs } from './stale-catalogs.ts';
import { States } from './states.ts';
import type { Story } from './story.ts';
import { watchMoves } from './teams/watch.ts';
import { type Invariant, type Violation, World } from './world.ts';

/** The other promises need the models of the story, which a branch lacks. */
const BRANCH_INVARIANTS: ReadonlySet<Invariant> = new Set(['survival', 'running', 'answers']);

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
  const { branches, copies } = await tell(story, world);
  for (const branch of branches) if (!world.isAbandoned) await follow(branch, world);
  for (const copy of copies) if (!world.isAbandoned) await recoverAndJudge(copy, world);
  const { violations, counts, hash, now: ranMs } = world;
  return { violations, counts, hash, ranMs };
}

/** Runs the story itself, and returns the branches and copies that were taken meanwhile. */
async function tell(
  story: Story,
  world: World,
): Promise<{ branches: readonly Branch[]; copies: readonly DiskCopy[] }> {
  const { plan } = world;
  using patches = isolate(world);
  const hasEras = plan.disasters.length > 0;
  const cluster = new Cluster(world, hasEras && plan.hasArchive ? { at: null } : undefined);
  const states = new States();
  patches.defer(watchPhases(world));
  if (!plan.skipsViews) patches.defer(watchCatalogViews(world));
  patches.defer(delayCatalogs(cluster));
  // A cluster and its clone use the same groups and indexes at the same time.
  patches.defer(states.watch(world, () => plan.clones === undefined || cluster.isInNode));
  patches.defer(giveUpAtRandom(world));
  if (plan.teams !== undefined) patches.defer(watchMoves(cluster, states));
  patches.defer(undoIntercepts);
  const taker = plan.losses ? new BranchTaker(cluster, states) : null;
  const copier = plan.recoveries ? new CopyTaker(cluster, states) : null;
  await world
    .run(story.script(cluster, states).then(() => checkDivergences(cluster)))
    .catch((error: unknown) => onUnhandled(world, error));
  return { branches: taker?.branches ?? [], copies: copier?.copies ?? [] };
}

/** Runs a branch in a world of its own, and adds its results to those of the story. */
async function follow(branch: Branch, origin: World): Promise<void> {
  const world = origin.branch(branch.atMs);
  const seconds = (branch.atMs / 1000).toFixed(3);
  const loss = `after the loss of ${branch.lost.join(', ')} at ${seconds} s`;
  world.note('branch', loss);
  using patches = isolate(world);
  const states = new States();
  patches.defer(states.watch(world, () => true));
  patches.defer(undoIntercepts);
  const check = new SurvivorCheck(branch, new Cluster(world), states);
  await world.run(check.run()).catch((error: unknown) => onUnhandled(world, error));
  origin.note('branch', `ends with the trace ${world.hash}`);
  for (const outcome of check.outcomes) origin.count(`losses: ${outcome}`);
  for (const { invariant, message } of world.violations)
    if (BRANCH_INVARIANTS.has(invariant)) origin.violate(invariant, `${loss}: ${message}`);
}

/** Recovers a copy in a world of its own, and adds the verdicts to the results of the story. */
async function recoverAndJudge(copy: DiskCopy, origin: World): Promise<void> {
  const world = origin.branch(copy.atMs, { hasArchive: false });
  world.hasLostEntries = true;
  world.note('copy', copy.description);
  using patches = isolate(world);
  const states = new States();
  patches.defer(states.watch(world, () => true));
  patches.defer(undoIntercepts);
  const recovery = new CopyRecovery(copy, new Cluster(world), states);
  const verdicts: Verdict[] = [copy.isBehind ? 'copies while behind' : 'copies while keeping up'];
  const judged = recovery.run(origin.plan.hasArchive).then((result) => {
    verdicts.push(...('kind' in result ? [result] : new RecoveryJudge(copy, result).verdicts()));
  });
  await world.run(judged).catch((error: unknown) => onUnhandled(world, error));
  origin.note('copy', `ends with the trace ${world.hash}`);
  for (const { invariant, message } of world.violations)
    if (invariant === 'running') verdicts.push({ kind: 'a failure of the node', text: message });
  for (const verdict of verdicts) {
    origin.count(
      `consistent: ${typeof verdict === 'string' ? verdict : `FAILED, ${verdict.kind}`}`,
    );
    if (typeof verdict !== 'string')
      origin.violate('recovery', `${copy.description}: ${verdict.kind}: ${verdict.text}`);
  }
}

/** Gives the thread to one world, until the result is disposed. */
function isolate(world: World): DisposableStack {
  const patches = new DisposableStack();
  const onRejection = (error: unknown): void => onUnhandled(world, error);
  process.on('unhandledRejection', onRejection);
  patches.defer(() => process.off('unhandledRejection', onRejection));
  patches.adopt(banNondeterminism(), (ban) => ban.lift());
  patches.use(releaseCombinedSignals());
  return patches;
}

function onUnhandled(world: World, error: unknown): void {
  world.violate('running', `unhandled: ${error instanceof Error ? error.stack : String(error)}`);
}

function giveUpAtRandom(world: World): () => void {
  const random = world.drawFor('budgets');
  return shortenBudgets({
    percent: world.plan.giveUpPercent,
    random: () => random,
    onGiveUp: (at) => world.count(`gave up at a ${at}`),
  });
}
