/** A node keeps its consistent state on a nearly full disk, but causes no outage by that. */

import { LEFT_BYTES } from '../../../src/base/disk/account.ts';
import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { problemsOf } from '../../../src/base/pure/problems/list.ts';
import { leaveFree, NO_BLOBS_BYTES } from '../blobs/full-disks.ts';
import { blobFilesOf } from '../blobs/model.ts';
import { append as appendTo, unlink, upload } from '../blobs/programs.ts';
import { DATA, type Machine } from '../machine.ts';
import { commit } from '../recovery/volume.ts';
import { append } from '../rows.ts';
import { STATE_LOST } from './copies.ts';
import { missFileCommits, UPKEEP_MS } from './gates.ts';
import type { LagScene } from './lags.ts';

/** A node with this much free space keeps no history, and still takes all writes. */
const NO_HISTORY_BYTES = FREE_BYTES.growth + 8 * 1_048_576;

const LARGE_FILE_BYTES = 600_000;

/** A file of this size is stored in the metadata, and not in a blob. */
const SMALL_FILE_BYTES = 20_000;

const BEHIND = 'behind-for-room';

/** The short node refuses uploads and takes rows. The other two are a majority without it. */
export async function spareShortNode(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  await leaveFree(scene, [laggard], NO_BLOBS_BYTES);
  await expectCommits(lags, () => lags.work(3));
  await scene.world.sleep(UPKEEP_MS);
  await expectCommits(lags, () => lags.work(2));
  if (laggard.lines.some((line) => line.includes(STATE_LOST)))
    scene.world.violate('recovery', `${laggard.id} has given up its state, and nobody needed it`);
  await leaveFree(scene, [laggard], Infinity);
}

/** The short node is behind when another fails, and the cluster must go on with it. */
export async function needShortNode(lags: LagScene): Promise<void> {
  const { scene, worker, laggard } = lags;
  const third = scene.hosts.find((one) => one !== worker && one !== laggard) as Machine;
  await leaveFree(scene, [laggard], NO_BLOBS_BYTES);
  await expectCommits(lags, () => lags.work(3));
  await scene.holderOf('shop')?.release();
  third.crash('power');
  // No majority can store the volume's uploads now, but databases need none.
  for (let id = 1; id <= 5; id++)
    await scene.insist(worker, 'write orders', ({ db }) =>
      append(db.database('orders'), id, false),
    );
  await leaveFree(scene, [laggard], NO_HISTORY_BYTES);
  await expectCommits(lags, () => lags.write(commit('a.db'), upload('large'), commit('b.db')));
  third.start();
  await leaveFree(scene, [laggard], Infinity);
  await expectNoProblem(lags);
}

/** The node has no room for a snapshot beside its old state. It stays behind, and says so. */
export async function stayBehind(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  await refuseSnapshot(lags);
  await scene.world.sleep(UPKEEP_MS);
  if (hasProblem(lags, STATE_LOST) || !hasProblem(lags, BEHIND))
    scene.world.violate('recovery', `${laggard.id} does not stay behind, and nobody needs it`);
  lags.copyDisk();
  await leaveFree(scene, [laggard], Infinity);
  await expectNoProblem(lags);
}

/** Like `stayBehind`, but then another node fails. The pin must give way, so that writes go on. */
export async function giveWay(lags: LagScene): Promise<void> {
  const { scene, worker, laggard } = lags;
  const third = scene.hosts.find((one) => one !== worker && one !== laggard) as Machine;
  await goOnWithout(lags, third, async () => {
    const endMs = scene.world.now + UPKEEP_MS;
    // The problem lasts only until the snapshot is installed.
    while (!hasProblem(lags, STATE_LOST) && scene.world.now < endMs) await scene.world.sleep(20);
    if (!hasProblem(lags, STATE_LOST))
      scene.world.violate('available', `a majority needs ${laggard.id}, and its pin stays`);
    lags.copyDisk();
  });
}

/** The active machine fails, and the witness has what the short node lacks. The volume goes on. */
export function catchUpFromWitness(lags: LagScene): Promise<void> {
  return goOnWithout(lags, lags.worker, () => Promise.resolve());
}

/** The same, but the witness had no room for it. The short node has the only state that is left. */
export async function outlastWitness(lags: LagScene): Promise<void> {
  const { scene, worker, laggard } = lags;
  const witnesses = scene.cluster.members.filter(({ role }) => role === 'witness');
  await leaveFree(scene, witnesses, NO_HISTORY_BYTES);
  await refuseSnapshot(lags);
  worker.crash('power');
  await scene.world.sleep(UPKEEP_MS);
  if (hasProblem(lags, STATE_LOST))
    scene.world.violate('recovery', `${laggard.id} has given up the only state, and gets no other`);
  lags.copyDisk();
  await leaveFree(scene, [laggard, ...witnesses], Infinity);
  worker.start();
  await expectNoProblem(lags);
}

/** All disks are full, and deleting a file frees its blobs on each, also after a lag. */
export async function deleteOnFullDisks(lags: LagScene): Promise<void> {
  const { scene } = lags;
  await lags.write(upload('old'));
  await lags.lag({});
  await leaveFree(scene, scene.hosts, FREE_BYTES.growth);
  await expectCommits(lags, () => lags.write(unlink('old'), unlink('large')));
  for (const machine of scene.hosts)
    await scene.expectSoon(
      `${machine.id} keeps the blobs of deleted files on a full disk`,
      () => blobFilesOf(machine).size === 0,
    );
}

/** A machine fails while the short node is behind. That node must catch up after `awaitRoom`. */
async function goOnWithout(
  lags: LagScene,
  failing: Machine,
  awaitRoom: () => Promise<void>,
): Promise<void> {
  await refuseSnapshot(lags);
  failing.crash('power');
  await awaitRoom();
  await lags.readMetadata();
  // The node has all commits, and has yet to prove that its snapshots fit together.
  lags.copyDisk();
  await expectNoProblem(lags);
  lags.copyDisk();
  failing.start();
}

/** The node sets a large SQLite file aside, and then lacks room for the metadata's snapshot. */
async function refuseSnapshot(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  await lags.write(commit('a.db', LARGE_FILE_BYTES));
  await scene.pause(5000);
  {
    using _metadata = lags.starve('metadata');
    for (let at = 0; at < 8; at++) await lags.write(appendTo(`small-${at}`, SMALL_FILE_BYTES));
    await missFileCommits(lags);
    fillAroundPin(lags);
  }
  await scene.expectSoon(`${laggard.id} does not report ${BEHIND}`, () => hasProblem(lags, BEHIND));
  scene.world.count('consistent: nodes behind for room');
}

/** Another program takes all room for snapshots, and whatever is freed outside `pinned`. */
function fillAroundPin({ scene, laggard: { disk } }: LagScene): void {
  const counts = (path: string): boolean => path.startsWith(`${DATA}/pinned/`);
  const pinnedBytes = disk
    .files()
    .filter(counts)
    .reduce((sum, path) => sum + (disk.find(path)?.size ?? 0), 0);
  scene.world.space.wasShort = true;
  disk.capacity = { bytes: pinnedBytes + LEFT_BYTES.copy, counts };
}

function expectNoProblem(lags: LagScene): Promise<void> {
  return lags.scene.expectSoon(
    `${lags.laggard.id} could catch up, and still reports a problem of its pin`,
    () => !hasProblem(lags, STATE_LOST) && !hasProblem(lags, BEHIND),
  );
}

function hasProblem({ scene, laggard }: LagScene, kind: string): boolean {
  const problems = problemsOf(scene.partsOf(laggard).logger).current();
  // The pin's reports name their volume or database, unlike that of the log.
  return problems.some((one) => one.kind === kind && one.subject !== '');
}

async function expectCommits(lags: LagScene, work: () => Promise<void>): Promise<void> {
  const { scene, subjects } = lags;
  await work();
  if (!subjects.isCertain || scene.holderOf('shop') === null)
    scene.world.violate('available', 'the volume does not commit beside a nearly full disk');
}
