/** Short sequences of mishaps. The model judges each step, so a script only adds its outcome. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Problem } from '../../../src/base/pure/problems/problem.ts';
import { Archive } from '../../../src/cluster/archive/branches/archive.ts';
import { KnownStates, writesOnlyIn } from '../../../src/cluster/archive/branches/exclusive.ts';
import { NOTICE_TIMES } from '../../../src/cluster/archive/branches/notice.ts';
import { isReadable, readBranches } from '../../../src/cluster/archive/branches/read.ts';
import { ROOT } from '../../../src/cluster/archive/branches/records.ts';
import { CHECK_MS } from '../bucket.ts';
import { PADDED, VOLUME } from './contents.ts';
import {
  loseAndRestore,
  recover,
  setBack,
  startClone,
  startDrill,
  startRecoveredClone,
  takeDisksOf,
  UPLOADED_MS,
} from './mishaps.ts';
import { type Mark, textOf } from './model.ts';
import type { BranchScene } from './scene.ts';

/** A small database, a large one and a volume. */
export const ALL: readonly string[] = ['main', PADDED, VOLUME];

/** The disks go back unseen, and the operator erases the only log that could show that. */
export async function eraseTheProof(scene: BranchScene): Promise<void> {
  await archive(scene, ['stock']);
  const image = scene.production.takeImage();
  await archive(scene, ['stock', 'stock']);
  scene.storage.fault = 'down';
  await setBack(scene, image);
  await scene.write(['stock', 'stock', 'stock']);
  await scene.replaceByFork('stock');
  await expectServing(scene);
  await expectRefusal(scene);
  await scene.dismissAll();
}

/** Writes arrive during an outage, and a survivor is recovered with them. */
export async function recoverInOutage(scene: BranchScene): Promise<void> {
  await archive(scene, ALL);
  scene.storage.fault = 'down';
  for (const name of [...ALL, 'stock']) await scene.write([name]);
  await recover(scene, 'nothing', 'nothing');
  await scene.write(ALL);
  await expectServing(scene);
}

/** The same, but the power fails at each step of the recovery in turn. */
export async function repeatTheRecovery(scene: BranchScene): Promise<void> {
  scene.interruptionStepMs = 0.5;
  await recoverInOutage(scene);
}

/**
 * The operator prefers the past of a set-back node to that of its own cluster, or of a restored
 * one. No time may give the rejected past instead.
 */
export async function preferTheNode(scene: BranchScene, rival: 'own' | 'restored'): Promise<void> {
  await archive(scene, ALL);
  const image = scene.production.takeImage();
  if (rival === 'restored') await loseAndRestore(scene);
  await archive(scene, ALL);
  scene.storage.fault = 'down';
  await setBack(scene, image);
  await scene.write(ALL);
  await scene.write(ALL);
  scene.production.crash('power');
  scene.storage.fault = null;
  await recover(scene, 'nothing', 'node');
  await expectServing(scene);
}

/**
 * An old node serves unseen between two of its successors, and is recovered with the data of the
 * last one. The earlier successor's branch must not answer for the time in between.
 */
export async function serveBetweenSuccessors(scene: BranchScene): Promise<void> {
  await archive(scene, [...ALL, 'stock']);
  const image = scene.production.takeImage();
  await loseAndRestore(scene);
  await scene.drop('stock', false);
  await archive(scene, ALL);
  // With a short retention, the node's own branch is deleted.
  if (Number(scene.world.plan.retentionMs) < 60_000) await scene.expire();
  scene.storage.fault = 'down';
  await setBack(scene, image);
  await scene.write([...ALL, 'stock']);
  scene.production.crash('power');
  scene.storage.fault = null;
  await startDrill(scene);
  await scene.world.sleep(UPLOADED_MS);
  scene.endSide();
  await recover(scene, 'nothing', scene.draw.pick(['node', 'archive'] as const));
  await expectServing(scene);
}

/** An old node is recovered after its branch was deleted, which is no loss of objects. */
export async function recoverAfterDeletion(scene: BranchScene): Promise<void> {
  await archive(scene, ['main']);
  await loseAndRestore(scene);
  await archive(scene, ['main']);
  const image = scene.production.takeImage();
  await loseAndRestore(scene);
  await archive(scene, ['main']);
  await scene.expire();
  takeDisksOf(scene, image);
  await recover(scene, 'nothing', 'archive');
  await expectServing(scene);
}

/** A set-back cluster takes one write to each database. A follower may not know of its commit. */
export async function recoverAfterOneWrite(scene: BranchScene): Promise<void> {
  await archive(scene, ALL);
  const image = scene.production.takeImage();
  await archive(scene, ALL);
  scene.storage.fault = 'down';
  await setBack(scene, image);
  await scene.write(['main', PADDED]);
  await scene.world.sleep(300);
  scene.production.crash('power');
  scene.storage.fault = null;
  await recover(scene, 'nothing', 'archive');
  await expectServing(scene);
}

/** A set-back cluster writes a database that the archive knows as dropped. */
export async function outliveTheDrop(scene: BranchScene): Promise<void> {
  await archive(scene, ['stock']);
  const image = scene.production.takeImage();
  await scene.drop('stock', false);
  await archive(scene, []);
  scene.storage.fault = 'down';
  await setBack(scene, image);
  await scene.write(['stock', 'main']);
  await scene.write(['stock']);
  await expectServing(scene);
}

/** The same, but the archive lacks the end of the erased log. A recovery must keep the writes. */
export async function outliveTheErasure(scene: BranchScene): Promise<void> {
  await archive(scene, ['stock']);
  const image = scene.production.takeImage();
  await scene.drop('stock', true);
  await archive(scene, []);
  scene.storage.fault = 'down';
  await setBack(scene, image);
  await scene.write(['stock']);
  scene.production.crash('power');
  scene.storage.fault = null;
  await recover(scene, 'nothing', scene.draw.pick(['node', 'archive'] as const));
  await expectServing(scene);
}

/** The pasts are exchanged: the set-back cluster erases what the original has gone on writing. */
export async function eraseAfterSetBack(scene: BranchScene): Promise<void> {
  await archive(scene, ['stock']);
  const earlier = scene.production.takeImage();
  scene.storage.fault = 'down';
  await scene.write(['stock']);
  const later = scene.production.takeImage();
  await setBack(scene, earlier);
  await scene.drop('stock', true);
  await archive(scene, []);
  takeDisksOf(scene, later);
  await recover(scene, 'nothing', scene.draw.pick(['node', 'archive'] as const));
  await expectServing(scene);
}

/** A set-back cluster writes a database whose name the archive has given to a fork. */
export async function outliveTheSwap(scene: BranchScene): Promise<void> {
  await archive(scene, ['stock']);
  const image = scene.production.takeImage();
  await scene.replaceByFork('stock');
  await archive(scene, []);
  scene.storage.fault = 'down';
  await setBack(scene, image);
  await scene.write(['stock']);
  if (!(await scene.settle())) await recover(scene, 'nothing', 'node');
  await expectServing(scene);
}

/** A restore takes a mistake back, and its cluster is lost before one base has arrived. */
export async function restoreWithoutRoom(scene: BranchScene): Promise<void> {
  const at = await archive(scene, [...ALL, VOLUME]);
  await archive(scene, ALL);
  scene.storage.fault = scene.draw.pick(['large bases', 'large bases', 'bases'] as const);
  await loseAndRestore(scene, { at });
  for (let round = 0; round < 2; round++) {
    await scene.write(['main']);
    await scene.world.sleep(UPLOADED_MS);
    await loseAndRestore(scene);
  }
  const found = scene.production.past.states.get(PADDED);
  if (found?.join() !== at.served[0].get(PADDED)?.join())
    scene.world.violate(
      'restored',
      `${PADDED} has [${found?.join()}], and not its state at the fork`,
    );
  await expectServing(scene);
}

/**
 * A cluster that has rejected a past is lost as soon as it has answered: a restored one to a read,
 * and a recovered one to a write. No restore may bring that past back.
 */
export async function loseAtOnce(scene: BranchScene): Promise<void> {
  const at = await archive(scene, ALL);
  await archive(scene, ALL);
  await loseAndRestore(scene, { at });
  await restoreOwnPast(scene);
  await archive(scene, ALL);
  const image = scene.production.takeImage();
  await archive(scene, ALL);
  takeDisksOf(scene, image);
  await recover(scene, 'accept loss', 'nothing');
  await scene.write(['main']);
  await restoreOwnPast(scene);
}

/** Loses production now. The next cluster may have only writes that production has had. */
async function restoreOwnPast(scene: BranchScene): Promise<void> {
  const last = scene.production.past;
  await loseAndRestore(scene);
  const rejected = scene.production.past.writes.difference(last.writes);
  if (rejected.size > 0)
    scene.world.violate('restored', `the rejected writes ${[...rejected].join()} are back`);
}

/**
 * `--restore-at` stays in the configuration, and takes the next cluster back again. A reported
 * branch with a volume keeps all others, so only databases show that it keeps itself.
 */
export async function repeatTheTime(scene: BranchScene, of: 'all' | 'databases'): Promise<void> {
  const names = of === 'all' ? ALL : ['main', PADDED];
  const at = await archive(scene, names);
  await archive(scene, ['main']);
  await loseAndRestore(scene, { at });
  await archive(scene, names);
  await loseAndRestore(scene, { at });
  await expectServing(scene);
  await scene.expire();
  await expectServing(scene);
  await scene.dismissAll();
  await scene.expire();
}

/** A cluster is restored from an unfinished copy of the archive, and the copying then ends. */
export async function finishTheCopy(scene: BranchScene): Promise<void> {
  const { storage, world } = scene;
  await archive(scene, ALL);
  const copied = storage.paths;
  await scene.write(['main', PADDED]);
  await world.sleep(UPLOADED_MS);
  scene.production.crash('power');
  const finish = await storage.withhold(copied);
  await loseAndRestore(scene);
  await archive(scene, ALL);
  scene.model.onMishap();
  await finish();
  await expectServing(scene);
  await expectRefusal(scene);
}

/** A drill or a clone gets the real archive. Production goes on, and dismisses the other past. */
export async function writeBeside(scene: BranchScene, kind: 'drill' | 'clone'): Promise<void> {
  await archive(scene, ALL);
  const side = await (kind === 'drill' ? startDrill : startClone)(scene);
  await scene.write(ALL, side);
  await archive(scene, ALL);
  await expectRefusal(scene);
  await scene.dismissAll();
  await scene.expire();
}

/** Production restarts during a drill, and stops. A recovery keeps its data and its URL. */
export async function restartInDrill(scene: BranchScene): Promise<void> {
  const { production, world } = scene;
  await archive(scene, ALL);
  production.crash('kill');
  const drill = await startDrill(scene);
  await scene.write(['main'], drill);
  await world.sleep(UPLOADED_MS);
  await production.start();
  if (await scene.settle()) world.violate('identity', 'a replaced cluster goes on');
  scene.endSide();
  await recover(scene, 'accept loss', 'nothing');
  await archive(scene, ALL);
  await loseAndRestore(scene);
  await expectServing(scene);
}

/** A recovered node is lost too. A second survivor must get what the first has archived. */
export async function turnToSecondSurvivor(scene: BranchScene): Promise<void> {
  await archive(scene, ALL);
  const image = scene.production.takeImage();
  await recover(scene, 'nothing', 'nothing');
  await archive(scene, ALL);
  const archived = textOf(scene.production.past.states);
  takeDisksOf(scene, { ...image, disks: image.disks.slice(1) });
  await recover(scene, 'nothing', 'archive');
  const found = textOf(scene.production.past.states);
  if (found !== archived) scene.world.violate('restored', `it has ${found}, and not ${archived}`);
  await expectServing(scene);
}

/** An old survivor gives up a branch whose bases have not arrived. It still stands for writes. */
export async function giveUpWithoutBases(scene: BranchScene): Promise<void> {
  await archive(scene, ['main']);
  const image = scene.production.takeImage();
  await recover(scene, 'nothing', 'nothing');
  await archive(scene, ['main']);
  scene.storage.fault = 'bases';
  await recover(scene, 'nothing', 'nothing');
  await scene.world.sleep(UPLOADED_MS);
  takeDisksOf(scene, image);
  await recover(scene, 'accept loss', 'nothing');
  await expectServing(scene);
}

/**
 * A second survivor has writes of its own. The database that keeps them gets the same number as
 * one that the first survivor has made.
 */
export async function recoverTwoSurvivors(scene: BranchScene): Promise<void> {
  await archive(scene, ['main']);
  const image = scene.production.takeImage();
  await recover(scene, 'nothing', 'nothing');
  await archive(scene, ['stock', 'main']);
  scene.storage.fault = 'down';
  await setBack(scene, image);
  await scene.write(['main']);
  scene.production.crash('power');
  scene.storage.fault = null;
  await recover(scene, 'nothing', 'archive');
  await expectServing(scene);
}

/** Plain restores and recoveries follow each other quickly, with a change of the key. */
export async function restoreInTurn(scene: BranchScene): Promise<void> {
  await archive(scene, [...ALL, VOLUME]);
  for (const step of scene.draw.shuffle(['restore', 'restore', 'recover'])) {
    await (step === 'restore' ? loseAndRestore(scene) : recover(scene, 'nothing', 'nothing'));
    await scene.write(ALL);
    await scene.settle(UPLOADED_MS);
  }
  await scene.changeKey();
  await expectServing(scene);
  await scene.expire();
}

/** The key changes in the start in which a set-back cluster begins its branch. */
export async function changeKeyAtFork(scene: BranchScene): Promise<void> {
  await diverge(scene);
  await scene.changeKey();
  await expectServing(scene);
}

/** A trial with a new key before the old one must leave production's archive to the old one. */
export async function tryWithNewKey(scene: BranchScene): Promise<void> {
  const { storage, world } = scene;
  await archive(scene, ['main']);
  await loseAndRestore(scene);
  await archive(scene, ['main']);
  const { keys } = storage;
  if (keys.length === 0) return;
  await world.sleep(NOTICE_TIMES.waitMs);
  storage.keys = ['t'.repeat(32), ...keys];
  await startRecoveredClone(scene);
  await world.sleep(NOTICE_TIMES.waitMs + 3 * CHECK_MS);
  const trial = must(scene.side?.branch, () => 'The trial has no branch');
  for (const branch of await readBranches({ ...storage.access(), keys }))
    if (branch.id !== trial && !isReadable(branch))
      world.violate('archive', `a trial has changed the key of ${branch.id}`);
}

/** A cluster begins a branch after it has deleted another, of which nothing may come back. */
export async function forkAfterDeletion(scene: BranchScene): Promise<void> {
  await archive(scene, ['main']);
  await startDrill(scene);
  await archive(scene, []);
  await scene.dismissAll();
  await scene.expire();
  await diverge(scene);
  await archive(scene, []);
  await scene.dismissAll();
  await scene.expire();
}

/** A recovery takes the writes of a reported branch, and so ends that loss. */
export async function takeTheReported(scene: BranchScene): Promise<void> {
  await diverge(scene);
  await archive(scene, []);
  await recover(scene, 'archive', 'archive', ROOT);
  await expectServing(scene);
  const isStale = ({ kind, subject }: Problem): boolean =>
    kind === 'archive-branch' && subject === ROOT;
  if (scene.production.problems.some(isStale))
    scene.world.violate('reports', 'the cluster reports a branch of which it has all writes');
}

/** Only the database that a drill has written counts as written. */
export async function writeOneInDrill(scene: BranchScene): Promise<void> {
  await archive(scene, ALL);
  await scene.write([PADDED], await startDrill(scene));
  await archive(scene, []);
  const { branches } = await Archive.open(scene.storage.access());
  const [own, other] = branches.map(({ manifest }) => must(manifest, () => 'A branch is damaged'));
  const states = KnownStates.of([must(own, () => 'Production has no branch')]);
  const drill = must(other, () => 'The drill has no branch');
  const names = writesOnlyIn(drill, (state) => states.contain(state)).map(({ name }) => name);
  if (names.join() !== PADDED)
    scene.world.violate('reports', `a drill has written ${names.join()}`);
}

/**
 * The storage fails during the deletion of a branch, once `folder` is empty. No reader may take
 * that for damage, and the next writer must delete the rest.
 */
export async function interruptDeletion(
  scene: BranchScene,
  folder: 'base' | 'log' | 'keys',
): Promise<void> {
  const { storage, world } = scene;
  await archive(scene, ALL);
  await loseAndRestore(scene);
  await archive(scene, ALL);
  const prefix = `branch/${scene.production.branch}/${folder}/`;
  await loseAndRestore(scene);
  await archive(scene, []);
  const endMs = world.now + 2 * Number(world.plan.retentionMs);
  storage.onRemoved = () => {
    if (!storage.paths.values().some((path) => path.startsWith(prefix))) storage.fault = 'down';
  };
  while (storage.fault === null && world.now < endMs) await world.sleep(100);
  storage.onRemoved = () => {};
  if (storage.fault === 'down') world.count('branches: deletions interrupted');
  await scene.survey();
  await scene.restart();
  await expectServing(scene);
  await scene.expire();
}

/** Sets production back under its archive, and writes while the storage is down. */
async function diverge(scene: BranchScene): Promise<void> {
  await archive(scene, ['main']);
  const image = scene.production.takeImage();
  await archive(scene, ['main']);
  scene.storage.fault = 'down';
  await setBack(scene, image);
  await scene.write(['main']);
}

/** Writes, and returns a time at which the archive has that. */
export async function archive(scene: BranchScene, names: readonly string[]): Promise<Mark> {
  await scene.write(names);
  if (!(await scene.settle())) throw new Error(`Production has halted: ${scene.production.halt}`);
  return must(scene.model.marks.at(-1), () => 'No time is marked');
}

/** Production must catch up and report what it lacks, and each time must be right. */
export async function expectServing(scene: BranchScene): Promise<void> {
  await archive(scene, []);
  await scene.judgeTimes(Infinity);
}

async function expectRefusal(scene: BranchScene): Promise<void> {
  const { present } = await scene.survey();
  if (present !== null) scene.world.violate('restored', `of two pasts, a restore takes ${present}`);
}
