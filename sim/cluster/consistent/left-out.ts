/** No command turns a volume that a recovery has left out into one that can be mounted. */

import { ABSORBED_MS } from '../../../src/base/pure/readings.ts';
import { LEFT_OUT_REASON } from '../../../src/cluster/catalog/left-out.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import { unfitState } from '../../../src/volume/tables/left-out.ts';
import { restoreAll } from '../archived.ts';
import { valueOf } from '../attach/scene.ts';
import { DATA, type Machine } from '../machine.ts';
import { recover } from '../recover.ts';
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

const COMMANDS: Readonly<Record<string, Refused>> = {
  mount: {
    run: ({ attachments }) =>
      attachments.attach('shop', { signal: new AbortController().signal, wait: true }),
    reason: LEFT_OUT_REASON,
  },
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
  await expectRefusals(lags, await restoreAll(lags.scene.cluster), COMMANDS);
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
