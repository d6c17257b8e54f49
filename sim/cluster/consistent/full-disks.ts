/** A node keeps its consistent state on a nearly full disk, but causes no outage by that. */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { problemsOf } from '../../../src/base/pure/problems/list.ts';
import { leaveFree, NO_BLOBS_BYTES } from '../blobs/full-disks.ts';
import { blobFilesOf } from '../blobs/model.ts';
import { unlink, upload } from '../blobs/programs.ts';
import type { Machine } from '../machine.ts';
import { commit } from '../recovery/volume.ts';
import { append } from '../rows.ts';
import { STATE_LOST } from './copies.ts';
import type { LagScene } from './lags.ts';

/** A node with this much free space keeps no history, and still takes all writes. */
const NO_HISTORY_BYTES = FREE_BYTES.files + 8 * 1_048_576;

/** Within this time, a node makes its checkpoints and collects its garbage. */
const UPKEEP_MS = 70_000;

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
  const problems = problemsOf(scene.partsOf(laggard).logger);
  await scene.expectSoon(`${laggard.id} has caught up, and still reports a lost state`, () =>
    problems.current().every(({ kind }) => kind !== STATE_LOST),
  );
}

/** All disks are full, and deleting a file frees its blobs on each, also after a lag. */
export async function deleteOnFullDisks(lags: LagScene): Promise<void> {
  const { scene } = lags;
  await lags.write(upload('old'));
  await lags.lag({});
  await leaveFree(scene, scene.hosts, FREE_BYTES.files);
  await expectCommits(lags, () => lags.write(unlink('old'), unlink('large')));
  for (const machine of scene.hosts)
    await scene.expectSoon(
      `${machine.id} keeps the blobs of deleted files on a full disk`,
      () => blobFilesOf(machine).size === 0,
    );
}

async function expectCommits(lags: LagScene, work: () => Promise<void>): Promise<void> {
  const { scene, subjects } = lags;
  await work();
  if (!subjects.isCertain || scene.holderOf('shop') === null)
    scene.world.violate('available', 'the volume does not commit beside a nearly full disk');
}
