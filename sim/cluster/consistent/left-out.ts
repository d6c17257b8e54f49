/** No command turns a volume that a recovery has left out into one that can be mounted. */

import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { ABSORBED_MS } from '../../../src/base/pure/readings.ts';
import { Sources } from '../../../src/cluster/archive/sources.ts';
import { beginLeftOut, LEFT_OUT_REASON } from '../../../src/cluster/catalog/left-out.ts';
import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import { unfitState } from '../../../src/volume/tables/left-out.ts';
import { restoreAll } from '../archived.ts';
import { valueOf } from '../attach/scene.ts';
import { intercept } from '../intercept.ts';
import { DATA, type Machine } from '../machine.ts';
import { recover } from '../recover.ts';
import { LEFT_OUT, textOf } from '../recovery/model.ts';
import { starve } from '../recovery/starve.ts';
import { readFiles } from '../recovery/subjects.ts';
import { missFileCommits } from './gates.ts';
import type { LagScene } from './lags.ts';

/** A command, and the reason with which it must be refused. */
interface Refused {
  readonly run: (volumes: Volumes, recentTime: string) => Promise<unknown>;
  readonly reason: string;
}

/** The history trusts a state of a file once it is older than clocks can differ. */
const SETTLED_MS = ABSORBED_MS + 10_000;

/** An archive that has been unreachable has all that the cluster has within this time. */
const ARCHIVED_MS = 90_000;

const FORK = { volume: 'shop', copy: 'copy', settings: {} };

const MOUNT: Refused = {
  run: ({ attachments }) =>
    attachments.attach('shop', { signal: new AbortController().signal, wait: true }),
  reason: LEFT_OUT_REASON,
};

const COMMANDS: Readonly<Record<string, Refused>> = {
  mount: MOUNT,
  'fork the present': {
    run: ({ management }) => management.fork({ ...FORK, moment: { kind: 'now' } }),
    reason: LEFT_OUT_REASON,
  },
  'fork a recent time': {
    run: ({ management }, at) => management.fork({ ...FORK, moment: { kind: 'time', at } }),
    reason: unfitState().message,
  },
  'restore a recent time': {
    run: ({ restores }, at) =>
      restores.restore({ token: at, volumes: ['shop'], at, isForced: false }),
    reason: unfitState().message,
  },
};

const WHILE_DROPPED: Readonly<Record<string, Refused>> = {
  'fork the dropped volume': {
    run: ({ management }) => management.fork({ ...FORK, moment: { kind: 'drop', id: null } }),
    reason: LEFT_OUT_REASON,
  },
};

/** The volume stays left out through a drop, its undo, and another recovery. */
export async function useLeftOutVolume(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  await recoverWithoutPin(lags);
  await expectRefusals(lags, laggard, COMMANDS);
  await dropAndUndo(lags);
  await expectRefusals(lags, laggard, COMMANDS);
  await recover(scene.cluster, laggard);
  await expectRefusals(lags, laggard, COMMANDS);
}

/** A second recovery does not take the left-out volume from the archive as a consistent one. */
export async function recoverLeftOutAgain(lags: LagScene): Promise<void> {
  await archiveLeftOut(lags);
  await recover(lags.scene.cluster, lags.laggard);
  await expectRefusals(lags, lags.laggard, COMMANDS);
}

/** The volume is left out in a cluster that is restored from the archive, too. */
export async function restoreLeftOutVolume(lags: LagScene): Promise<void> {
  await archiveLeftOut(lags);
  const machine = await restoreAll(lags.scene.cluster);
  await expectRefusals(lags, machine, COMMANDS);
  await expectRestoreLoss(lags, machine, 'shop');
}

/**
 * The archive has the metadata of a fork, and lacks one of its SQLite files. The restored cluster
 * leaves the fork out, and says so even if its leader has not learnt that its plan was committed.
 */
export async function restoreIncompleteFork(lags: LagScene): Promise<void> {
  const { scene, worker } = lags;
  const { cluster, world } = scene;
  await scene.holderOf('shop')?.release();
  await scene.pause(5000);
  world.isWorking = false;
  using _uploads = intercept(Sources.prototype, 'base', (base) => {
    return function (this: Sources, group, at): ReturnType<Sources['base']> {
      const name = scene.partsOf(worker).agent.catalog.databases.get(group)?.name;
      return name?.includes('loaded') === true ? new Promise(() => {}) : base.call(this, group, at);
    };
  });
  const fork = { ...FORK, moment: { kind: 'now' } } as const;
  valueOf(await scene.ask(worker, 'fork', ({ management }) => management.fork(fork)));
  await scene.pause(10_000);
  using _answer = intercept(CatalogTable.prototype, 'change', (change) => {
    return async function (this: CatalogTable, ...asked): ReturnType<CatalogTable['change']> {
      const result = await change.apply(this, asked);
      if (!asked[0].some(([sql]) => sql.includes("SELECT 'restore'"))) return result;
      throw new QuorliteError('unknown-outcome', 'the leader has changed');
    };
  });
  const machine = await restoreAll(cluster);
  await scene.insist(machine, 'read the fork', async ({ node }) => {
    const found = await readFiles((await node.application.share()).volumes, FORK.copy);
    if (found !== LEFT_OUT) world.violate('restored', `the fork is mounted: ${textOf(found)}`);
  });
  await expectRestoreLoss(lags, machine, FORK.copy);
}

/** The survivor lacks the restore that has replaced a left-out volume, and must not go back. */
export async function loseRestoreOfLeftOut(lags: LagScene): Promise<void> {
  const { scene, subjects, worker, laggard } = lags;
  const { world } = scene;
  const moment = await subjects.mark();
  await lags.work(1);
  await scene.pause(SETTLED_MS);
  await lags.leadFromWorker();
  const { newestId } = scene.partsOf(worker).agent.catalog;
  const marks = lags.groupsOf('metadata').flatMap((group) => beginLeftOut(group, 'beginning'));
  using _copies = starve(laggard, (group) => group > newestId);
  await subjects.restore(['shop'], moment);
  // The mark stands for an earlier recovery, a drop and its undo.
  await scene.insist(worker, 'mark', () => scene.partsOf(worker).table.change(marks, 5000));
  await scene.pause(2000);
  world.isWorking = false;
  world.hasLostEntries = true;
  await recover(scene.cluster, laggard);
  await expectRefusals(lags, laggard, { mount: MOUNT });
}

async function expectRestoreLoss(
  { scene }: LagScene,
  machine: Machine,
  volume: string,
): Promise<void> {
  await scene.insist(machine, 'list the losses', () => {
    const { losses } = scene.partsOf(machine).losses;
    const isTold = losses.some(({ message }) => message.includes(`volume ${volume} `));
    if (!isTold) scene.world.violate('reports', `no problem names the volume ${volume}`);
    return Promise.resolve();
  });
}

/** The archive has no earlier state, and the undo gives the volume positions that seem to fit. */
async function archiveLeftOut(lags: LagScene): Promise<void> {
  const { cluster, world } = lags.scene;
  cluster.bucket.isDown = true;
  for (const name of cluster.bucket.names) cluster.bucket.lose(name);
  await recoverWithoutPin(lags);
  await dropAndUndo(lags);
  cluster.bucket.isDown = false;
  await world.sleep(ARCHIVED_MS);
}

async function dropAndUndo(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  await awaitServing(lags, laggard);
  valueOf(await scene.ask(laggard, 'drop', ({ management }) => management.drop('shop', false)));
  await expectRefusals(lags, laggard, WHILE_DROPPED);
  const undone = await scene.ask(laggard, 'undo the drop', ({ management }) =>
    management.undrop({ volume: 'shop', id: null }),
  );
  if (undone.kind !== 'done') scene.world.violate('undo', 'the left-out files are gone');
}

async function expectRefusals(
  lags: LagScene,
  machine: Machine,
  commands: typeof COMMANDS,
): Promise<void> {
  const { scene } = lags;
  const { world } = scene;
  await awaitServing(lags, machine);
  await world.sleep(SETTLED_MS);
  const at = timeText(world.clock.calendar() - 1000);
  for (const [what, { run, reason }] of Object.entries(commands)) {
    const answer = await scene.ask(machine, what, (volumes) => run(volumes, at));
    const told = answer.kind === 'refused' ? answer.message : answer.kind;
    if (told.includes(reason)) world.count('consistent: refusals of a left-out volume');
    else world.violate('restored', `"${what}" of a left-out volume is answered: ${told}`);
  }
}

function awaitServing({ scene }: LagScene, machine: Machine): Promise<void> {
  return scene.insist(machine, 'list', ({ db }) => db.databases.list());
}

/** The node has new SQLite files and old metadata, and no pin, as under release 0.7. */
async function recoverWithoutPin(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  const { cluster, world } = scene;
  const fileGroups = lags.groupsOf('files');
  using _metadata = lags.starve('metadata');
  await missFileCommits(lags);
  world.isWorking = false;
  world.hasLostEntries = true;
  laggard.crash('power');
  for (const folder of [`${DATA}/pinned`, `${DATA}/history`]) {
    const isOfFile = new RegExp(`^${folder}/(${fileGroups.join('|')})\\b`);
    for (const path of laggard.disk.files().filter((one) => isOfFile.test(one)))
      laggard.disk.unlink(path, world.now);
    laggard.disk.keepNames(folder, world.now);
  }
  await recover(cluster, laggard);
}
