/** Old machines boot after their cluster was replaced, and copies claim to replace a live one. */

import { must } from '../../../src/base/pure/assert.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { Archive } from '../../../src/cluster/archive/branches/archive.ts';
import { type BranchId, openIn, ROOT } from '../../../src/cluster/archive/branches/records.ts';
import { ARCHIVE_FORMAT } from '../../../src/cluster/archive/keys.ts';
import { LogWriter } from '../../../src/cluster/archive/log-writer.ts';
import { Outdated } from '../../../src/cluster/archive/outdated.ts';
import { RUNS_FORMAT } from '../../../src/database/state/entry.ts';
import { NodeHost } from '../../../src/replication/host/node-host.ts';
import { NOTICE_TIMES } from '../bucket.ts';
import { cloneOf } from '../clones/staging.ts';
import { drawPaced } from '../draw-plan.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import { dataOfBranch, expectBranchLoss, expectChoice } from '../other-branches.ts';
import { interruptStart, runRecover } from '../recover.ts';
import type { Story } from '../story.ts';
import { SuccessionModel } from './model.ts';

/** The first two machines of the original cluster are voters. `rest` are all but the first. */
interface Original {
  readonly first: Machine;
  readonly second: Machine;
  readonly rest: readonly Machine[];
}

type Script = (model: SuccessionModel, original: Original) => Promise<void>;

/** A row reaches all nodes and the archive within this time. */
const SPREAD_MS = 5000;

/** A node that wrongly yields has done so after this time. */
const YIELD_MS = 25_000;

/** A node reads the archive again within this time. */
const REREAD_MS = 70_000;

const OUTAGE_MS = 310_000;

/** Each follows a script. */
export const SUCCESSION_STORIES: readonly Story[] = [
  storyOf('recovered', false, bootAfterRecovery),
  storyOf('asleep', false, bootAfterSleep),
  storyOf('moved', false, bootAfterMove),
  storyOf('twice', false, bootAfterTwoRecoveries),
  storyOf('exercise', false, recoverCopy),
  storyOf('restored', true, bootAfterRestore),
  storyOf('owner', true, restoreBesideOwner),
  storyOf('brief', true, stopAfterRestore),
  withOlderRoot(storyOf('older-owner', true, restoreBesideOlderOwner)),
  withOlderRoot(storyOf('older-brief', true, stopAfterRestore)),
  storyOf('trial', true, restoreBesideOriginal),
  storyOf('unanswered', true, restartBeforeAnswer),
  storyOf('restart', true, restartAfterTrial),
  storyOf('outage', true, loseBucketAfterTrial),
  storyOf('minority', true, restoreBesideMinority),
];

function storyOf(name: string, hasArchive: boolean, script: Script): Story {
  return {
    name: `succession/${name}`,
    weight: 5,
    plan: (seed, draw) => ({
      ...drawPaced(seed, draw),
      roles: ['voter', 'voter', draw.pick(['voter', 'witness'] as const), 'replica'],
      hasArchive,
      giveUpPercent: 0,
      // A branch would take the machines of both clusters for one.
      losses: 0,
    }),
    script: async (cluster) => {
      const model = new SuccessionModel(cluster);
      const first = must(cluster.machines[0], () => 'No first machine');
      const second = must(cluster.machines[1], () => 'No second machine');
      // The bucket has no faults, so that the archive has each row.
      cluster.world.isWorking = false;
      await model.expectServing(cluster.machines);
      await cluster.world.sleep(SPREAD_MS);
      await script(model, { first, second, rest: cluster.machines.slice(1) });
    },
  };
}

/** No cluster gets beyond the formats of release 0.8, so the first one writes the root in those. */
function withOlderRoot(story: Story): Story {
  const script: Story['script'] = async (cluster, states) => {
    using _older = intercept(NodeHost.prototype, 'requireFormat', (requireFormat) => {
      return function (this: NodeHost, format): void {
        requireFormat.call(this, Math.min(format, RUNS_FORMAT - 1));
      };
    });
    await story.script(cluster, states);
  };
  return { ...story, script };
}

/** The old majority may take a write before it meets the recovered node. */
async function bootAfterRecovery(model: SuccessionModel, original: Original): Promise<void> {
  const { first, second, rest } = original;
  await recover(model, first, rest);
  if (model.draw.percent(70)) {
    const repair = model.cut([first], rest);
    for (const machine of rest) machine.start();
    await model.writeStale(second);
    if (model.draw.percent(50)) model.replace(rest);
    repair();
  }
  await model.expectStopped(rest);
  await model.expectSaved(second);
  await model.expectServing([first]);
}

/** The only write of the old majority is in a checkpoint when it meets the recovered node. */
async function bootAfterSleep(model: SuccessionModel, original: Original): Promise<void> {
  const { first, second, rest } = original;
  await model.insist(first, 'create shop', ({ db }) => db.databases.create('shop'));
  await model.world.sleep(SPREAD_MS);
  await recover(model, first, rest);
  const repair = model.cut([first], rest);
  for (const machine of rest) machine.start();
  await model.writeStaleAndSleep(second, 'shop');
  model.replace(rest);
  repair();
  await model.expectStopped(rest);
}

/** The recovered node has a new address, so only it can dial. */
async function bootAfterMove(model: SuccessionModel, { first, rest }: Original): Promise<void> {
  const join = rest.map(({ command }) => command.address);
  first.command = { ...first.command, address: model.newAddress(), join };
  await recover(model, first, rest);
  await model.expectStopped(rest);
  await model.expectServing([first]);
}

/** A node that has joined the recovered one is recovered in turn, and takes its address. */
async function bootAfterTwoRecoveries(model: SuccessionModel, original: Original): Promise<void> {
  const { first, rest } = original;
  await recover(model, first, rest);
  const heir = model.cluster.add('voter');
  const other = model.cluster.add('voter');
  await model.expectServing([heir, other]);
  await model.world.sleep(SPREAD_MS);
  heir.command = first.command;
  await recover(model, heir, [first, other]);
  await model.expectStopped([...rest, other]);
  await model.expectServing([heir]);
}

/** A recovered copy dials production, whose nodes then restart without the copy's original. */
async function recoverCopy(model: SuccessionModel, { first, rest }: Original): Promise<void> {
  const { world, draw } = model;
  const copy = cloneOf(model, first);
  copy.command = { ...copy.command, join: [first, ...rest].map((one) => one.command.address) };
  await runRecover(world, copy, { purpose: 'replace', acceptsLoss: false });
  await world.sleep(1000);
  if (draw.percent(50)) first.crash('kill');
  copy.start();
  for (const machine of rest) await model.expectLine([machine], /was recovered from this one/);
  await world.sleep(1000);
  for (const machine of [first, ...rest]) machine.crash('power');
  for (const machine of rest) machine.start();
  await world.sleep(YIELD_MS);
  await model.expectServing(rest);
  world.violate('identity', model.exits.get(copy) ?? null);
  copy.retire();
}

/** The restored node meets the old ones only in the archive, or has the place of the first. */
async function bootAfterRestore(model: SuccessionModel, original: Original): Promise<void> {
  const { first, second, rest } = original;
  model.replace([first, ...rest]);
  const restored = model.newMachine(first.id);
  if (model.draw.percent(50))
    restored.command = { ...restored.command, address: first.command.address };
  restore(restored);
  await model.expectServing([restored]);
  await takeover(model);
  await model.world.sleep(SPREAD_MS);
  await model.expectStopped(rest);
  await model.expectSaved(second);
  await model.expectServing([restored]);
  restored.retire();
}

/** An idle owner opens its branch again. Both clusters go on, also after a power failure. */
async function restoreBesideOwner(model: SuccessionModel, original: Original): Promise<void> {
  const { world, cluster } = model;
  const { bucket } = cluster;
  const all = [original.first, ...original.rest];
  const trial = model.newMachine('trial');
  restore(trial);
  await takeover(model);
  const { branch } = bucket;
  const restored = [...model.rows];
  await world.sleep(NOTICE_TIMES.waitMs);
  await expectOpen(model, [ROOT, branch]);
  await model.insist(trial, 'write', ({ db }) => db.execute('REPLACE INTO row VALUES (100)'));
  await expectBranchLoss(cluster, trial, { branch: ROOT, text: /must choose/ });
  await expectBothBranches(model, all);
  for (const machine of [trial, ...all]) machine.crash('power');
  const archived = await dataOfBranch(bucket, ROOT);
  trial.start();
  await world.sleep(YIELD_MS);
  if ((await dataOfBranch(bucket, ROOT)) !== archived)
    world.violate('archive', 'a trial has changed the branch of its original');
  for (const machine of all) machine.start();
  await expectBothBranches(model, all);
  await model.expectArchived(branch, [...restored, 100]);
  trial.retire();
}

/** An owner of release 0.8 is idle, writes rarely or is busy. It keeps the whole archive. */
async function restoreBesideOlderOwner(model: SuccessionModel, original: Original): Promise<void> {
  const { world, draw, cluster } = model;
  const all = [original.first, ...original.rest];
  const owner = (await cluster.bucket.read()).manifest.cluster;
  const pauseMs = draw.pick([YIELD_MS, YIELD_MS, 2 * NOTICE_TIMES.waitMs, 300]);
  const trial = model.newMachine('trial');
  restore(trial);
  for (const end = world.now + YIELD_MS / 2; world.now < end;) {
    await world.sleep(pauseMs);
    await model.expectServing([original.first]);
  }
  await expectOwner(model, owner);
  await model.expectProblem(trial, 'archive-in-use');
  for (const machine of [trial, ...all]) machine.crash('power');
  trial.start();
  await world.sleep(YIELD_MS);
  await model.expectProblem(trial, 'archive-in-use');
  await expectOwner(model, owner);
  for (const machine of all) machine.start();
  await model.expectServing(all);
  trial.retire();
}

/** A restored node takes a row and stops at once. Its disk is discarded, as a container's is. */
async function stopAfterRestore(model: SuccessionModel, original: Original): Promise<void> {
  model.replace([original.first, ...original.rest]);
  // The takeover must outlast both the wait of a start and the usual wait of a stop.
  model.cluster.bucket.notice = { ...NOTICE_TIMES, waitMs: 10_000 };
  for (const id of ['brief', 'next']) {
    const restored = model.newMachine(id);
    restore(restored);
    await model.expectServing([restored]);
    await restored.stop();
    restored.retire();
  }
}

/** A trial has closed the branch of a cluster that could not reach it, and which later restarts. */
async function restoreBesideOriginal(model: SuccessionModel, original: Original): Promise<void> {
  const { world } = model;
  const all = [original.first, ...original.rest];
  const trial = await takeUnnoticed(model);
  await world.sleep(SPREAD_MS);
  await expectBothBranches(model, all);
  await restartSlowly(model, original);
  await expectBothBranches(model, all);
  trial.retire();
}

/** A new writer has noticed a trial, and the power fails before it can open its branch again. */
async function restartBeforeAnswer(model: SuccessionModel, original: Original): Promise<void> {
  const { world, cluster } = model;
  const all = [original.first, ...original.rest];
  await hideTrial(model);
  {
    const failure = new QuorliteError('disk', 'the bucket is full');
    await restartVoters(model, all);
    // The second writer finds the notes that the first has left.
    const failures = [Outdated.by('a log object')];
    const fail = (): Promise<never> => Promise.reject(failures.pop() ?? failure);
    using _full = intercept(LogWriter.prototype, 'append', () => fail);
    cluster.bucket.isDown = false;
    await world.sleep(YIELD_MS);
    await restartSlowly(model, original);
  }
  await expectBothBranches(model, all);
}

/** The power fails, and one node then runs alone for long enough to read the archive. */
async function restartSlowly(model: SuccessionModel, original: Original): Promise<void> {
  const { world } = model;
  const all = [original.first, ...original.rest];
  await world.sleep(SPREAD_MS);
  for (const machine of all) machine.crash('power');
  original.second.start();
  await world.sleep(YIELD_MS);
  for (const machine of all) machine.start();
  await world.sleep(SPREAD_MS);
}

/** All voters restart, one at a time, before the original has noticed a trial. */
async function restartAfterTrial(model: SuccessionModel, original: Original): Promise<void> {
  const all = [original.first, ...original.rest];
  await hideTrial(model);
  await restartVoters(model, all);
  await revealTrial(model, all);
}

async function restartVoters(model: SuccessionModel, all: readonly Machine[]): Promise<void> {
  for (const machine of all.slice(0, 3)) {
    machine.crash('kill');
    machine.start();
    await model.expectServing([machine]);
  }
}

/** The original notices a trial only after a long outage of the bucket. */
async function loseBucketAfterTrial(model: SuccessionModel, original: Original): Promise<void> {
  await hideTrial(model);
  await model.world.sleep(OUTAGE_MS);
  await revealTrial(model, [original.first, ...original.rest]);
}

/** An old node runs without a majority during the restore. */
async function restoreBesideMinority(model: SuccessionModel, original: Original): Promise<void> {
  const { first, second, rest } = original;
  model.replace([first, ...rest]);
  second.start();
  const restored = model.newMachine(first.id);
  restored.command = { ...restored.command, address: first.command.address };
  restore(restored);
  await model.expectServing([restored]);
  await takeover(model);
  await model.world.sleep(REREAD_MS);
  if (!model.exits.has(second)) model.world.violate('identity', `the old ${second.id} still runs`);
  await model.expectStopped(rest);
  await model.expectServing([restored]);
  restored.retire();
}

/** The bucket fails as soon as a trial has closed the original's branch. */
async function hideTrial(model: SuccessionModel): Promise<void> {
  const trial = await takeUnnoticed(model);
  model.cluster.bucket.isDown = true;
  trial.retire();
}

/** Returns a trial that has begun its branch while the original could not reach it. */
async function takeUnnoticed(model: SuccessionModel): Promise<Machine> {
  const { bucket, machines } = model.cluster;
  for (const { number } of machines) bucket.cutOff.add(number);
  const trial = model.newMachine('trial');
  restore(trial);
  await takeover(model);
  bucket.cutOff.clear();
  return trial;
}

async function revealTrial(model: SuccessionModel, all: readonly Machine[]): Promise<void> {
  const { world, cluster } = model;
  for (const machine of all)
    machine.onExit = () => world.violate('identity', `${machine.id} has yielded to a trial`);
  cluster.bucket.isDown = false;
  await world.sleep(REREAD_MS);
  if (world.violations.length > 0) return;
  await expectBothBranches(model, all);
}

/** The original serves, keeps its rows in the root, and reports the branch of the trial. */
async function expectBothBranches(model: SuccessionModel, all: readonly Machine[]): Promise<void> {
  const { cluster } = model;
  const { branch } = cluster.bucket;
  await model.expectServing(all);
  await model.expectArchived(ROOT);
  for (const machine of all)
    await expectBranchLoss(cluster, machine, { branch, text: /must choose/ });
  await expectOpen(model, [ROOT, branch]);
  await expectChoice(cluster, [ROOT, branch]);
}

async function expectOpen(
  { world, cluster }: SuccessionModel,
  ids: readonly BranchId[],
): Promise<void> {
  const { branches } = await Archive.open(cluster.bucket.access);
  const open = openIn(branches).map(({ id }) => id);
  if (open.join() !== ids.join())
    world.violate('archive', `the open branches are ${open.join()}, and not ${ids.join()}`);
}

/** No branch has begun, and release 0.8 could still write the root. */
async function expectOwner(
  { world, cluster }: SuccessionModel,
  owner: string | null,
): Promise<void> {
  const { manifest, store } = await cluster.bucket.read();
  if (manifest.cluster !== owner || store.keys.format >= ARCHIVE_FORMAT.branches)
    world.violate('archive', 'a restore has taken the archive of a living owner');
}

async function takeover({ world, cluster }: SuccessionModel): Promise<void> {
  const complaint = await world.eventually(YIELD_MS, async () => {
    const { manifest } = await cluster.bucket.read();
    return manifest.takenMs > 0 ? null : 'nobody has begun a branch';
  });
  world.violate('archive', complaint);
}

async function recover(
  model: SuccessionModel,
  survivor: Machine,
  lost: readonly Machine[],
): Promise<void> {
  const { world } = model;
  model.replace(lost);
  survivor.crash('power');
  const refusal = await runRecover(world, survivor, { purpose: 'replace', acceptsLoss: false });
  world.violate('restored', refusal);
  survivor.start();
  await interruptStart(world, survivor);
  await model.expectServing([survivor]);
}

function restore(machine: Machine): void {
  machine.onExit = null;
  machine.restores = { at: null };
  machine.start();
}
