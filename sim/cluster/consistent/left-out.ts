/** Only `volume accept` turns a volume that is left out into one that can be mounted. */

import { assert, must } from '../../../src/base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../../src/base/pure/errors.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import { ABSORBED_MS } from '../../../src/base/pure/readings.ts';
import { Sources } from '../../../src/cluster/archive/sources.ts';
import { beginLeftOut } from '../../../src/cluster/catalog/left-out.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import { LATEST, timeText } from '../../../src/database/history/moment.ts';
import { momentFromArchive } from '../../../src/volume/past/from-archive.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import { LEFT_OUT_REASON, refusalOfUse } from '../../../src/volume/tables/left-out.ts';
import { restoreAll } from '../archived.ts';
import { type AttachScene, valueOf } from '../attach/scene.ts';
import { beforeChange, intercept } from '../intercept.ts';
import { DATA, type Machine } from '../machine.ts';
import { recover } from '../recover.ts';
import { LEFT_OUT, textOf } from '../recovery/model.ts';
import { starve } from '../recovery/starve.ts';
import { readFiles, readSubject } from '../recovery/subjects.ts';
import { archiveOf } from '../volume/restores.ts';
import { missFileCommits, SET_ASIDE } from './gates.ts';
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

const UNFIT = refusalOfUse('shop', { kind: 'past', isProven: false }).message;

const METADATA = metadataDatabaseOf('shop');

const MOUNT: Refused = {
  run: ({ attachments }) =>
    attachments.attach('shop', { signal: new AbortController().signal, wait: true }),
  reason: LEFT_OUT_REASON,
};

const EXPORT: Refused = {
  run: async ({ snapshots }) => (await snapshots.take('shop', []))[Symbol.dispose](),
  reason: LEFT_OUT_REASON,
};

const COMMANDS: Readonly<Record<string, Refused>> = {
  mount: MOUNT,
  export: EXPORT,
  'fork the present': {
    run: ({ management }) => management.fork({ ...FORK, moment: { kind: 'now' } }),
    reason: LEFT_OUT_REASON,
  },
  'fork a recent time': {
    run: ({ management }, at) => management.fork({ ...FORK, moment: { kind: 'time', at } }),
    reason: UNFIT,
  },
  'restore a recent time': {
    run: ({ restores }, at) =>
      restores.restore({ token: at, volumes: ['shop'], at, isForced: false }),
    reason: UNFIT,
  },
};

const WHILE_DROPPED: Readonly<Record<string, Refused>> = {
  'fork the dropped volume': {
    run: ({ management }) => management.fork({ ...FORK, moment: { kind: 'drop', id: null } }),
    reason: LEFT_OUT_REASON,
  },
};

/** No history of a SQLite file is asked for in a volume that has only plain files. */
const OF_PLAIN: Readonly<Record<string, Refused>> = {
  'fork a recent time of plain files': {
    run: ({ management }, at) =>
      management.fork({ ...FORK, volume: 'plain', moment: { kind: 'time', at } }),
    reason: UNFIT,
  },
};

/** The volume stays left out through a drop, its undo, another recovery, and forced commands. */
export async function useLeftOutVolume(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  await recoverWithoutPin(lags);
  await expectRefusals(lags, laggard, COMMANDS);
  await dropAndUndo(lags);
  await expectRefusals(lags, laggard, COMMANDS);
  await recover(scene.cluster, laggard);
  await expectRefusals(lags, laggard, COMMANDS);
  await replaceMetadata(lags);
  await leaveOutPlainVolume(lags, laggard);
  await expectRefusals(lags, laggard, OF_PLAIN);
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

/** The metadata names positions that its SQLite files have never reached. */
export async function acceptAfterRecovery(lags: LagScene): Promise<void> {
  const { bucket } = lags.scene.cluster;
  emptyArchive(lags);
  {
    using _files = lags.starve('files');
    {
      using _metadata = lags.starve('metadata');
      await lags.work(4);
      await missFileCommits(lags);
    }
    await lags.scene.world.sleep(SETTLED_MS);
    await recoverWithoutPast(lags, lags.groupsOf('metadata'));
  }
  bucket.isDown = false;
  await acceptAndRestore(lags, lags.laggard, 'that state was lost when the cluster was recovered');
}

/** A restored cluster has no recovery that it could repeat. */
export async function acceptInRestoredCluster(lags: LagScene): Promise<void> {
  await archiveLeftOut(lags);
  await acceptAndRestore(lags, await restoreAll(lags.scene.cluster), UNFIT);
}

/** A cluster of several nodes accepts the files of one volume, and another stays left out. */
export async function acceptOneOfTwo(lags: LagScene): Promise<void> {
  const { scene, subjects, worker, laggard } = lags;
  await scene.holderOf('shop')?.release();
  await markLeftOut(lags.scene, worker, 'shop');
  await leaveOutPlainVolume(lags, worker);
  await accept(lags, laggard);
  await expectRefusals(lags, worker, OF_PLAIN);
  const again: Refused = {
    run: ({ management }) => management.accept('shop'),
    reason: 'it is not left out',
  };
  await expectRefusal(lags, worker, ['accept again', again]);
  const found = textOf(await readSubject(scene, worker, 'shop'));
  if (found !== textOf(subjects.model.stateOf('shop')))
    scene.world.violate('restored', `the accepted volume has other files: ${found}`);
  await lags.work(1);
}

/**
 * With no mount since, the history and the archive have the volume only from then on. The history
 * refuses an earlier time for the `reason`.
 */
async function acceptAndRestore(lags: LagScene, machine: Machine, reason: string): Promise<void> {
  const { scene } = lags;
  const { cluster, world } = scene;
  const forkAt = ({ management }: Volumes, clockMs: number): Promise<unknown> =>
    management.fork({ ...FORK, moment: { kind: 'time', at: timeText(clockMs) } });
  await world.sleep(ARCHIVED_MS);
  const beforeMs = world.clock.calendar();
  await world.sleep(SETTLED_MS);
  await accept(lags, machine);
  await world.sleep(SETTLED_MS);
  const earlier = { run: (volumes: Volumes) => forkAt(volumes, beforeMs), reason };
  await expectRefusal(lags, machine, ['fork a time before the acceptance', earlier]);
  const recentMs = world.clock.calendar() - 1000;
  valueOf(await scene.ask(machine, 'fork a recent time', (volumes) => forkAt(volumes, recentMs)));
  const present = { ...FORK, copy: 'present', moment: { kind: 'now' } } as const;
  valueOf(await scene.ask(machine, 'fork', ({ management }) => management.fork(present)));
  await world.sleep(ARCHIVED_MS);
  const request = { volume: 'shop', moment: { ...LATEST, clockMs: beforeMs }, only: [] };
  const told = await momentFromArchive(await archiveOf(cluster), request).then(String, messageOf);
  if (!told.includes(LEFT_OUT_REASON))
    world.violate('restored', `the archive has a time before the acceptance: ${told}`);
  await scene.insist(await restoreAll(cluster), 'compare the copies', async ({ node }) => {
    const { volumes } = await node.application.share();
    const accepted = textOf(await readFiles(volumes, present.copy));
    for (const volume of ['shop', FORK.copy]) {
      const found = await readFiles(volumes, volume);
      if (found === null || typeof found === 'string' || textOf(found) !== accepted)
        world.violate('restored', `${volume} has ${textOf(found)}, and not ${accepted}`);
    }
  });
}

async function accept({ scene }: LagScene, machine: Machine): Promise<void> {
  valueOf(await scene.ask(machine, 'accept', ({ management }) => management.accept('shop')));
  const { losses } = scene.partsOf(machine).agent.catalog;
  if (!losses.some(({ message }) => /volume shop .* accept its files/.test(message)))
    scene.world.violate('reports', 'no stored loss says that the files of shop are accepted');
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
  emptyArchive(lags);
  await recoverWithoutPin(lags);
  await dropAndUndo(lags);
  cluster.bucket.isDown = false;
  await world.sleep(ARCHIVED_MS);
}

/** The bucket stays down. */
function emptyArchive({ scene }: LagScene): void {
  const { bucket } = scene.cluster;
  bucket.isDown = true;
  for (const name of bucket.names) bucket.lose(name);
}

async function dropAndUndo(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  await awaitServing(lags, laggard);
  valueOf(await scene.ask(laggard, 'drop', ({ management }) => management.drop('shop', false)));
  await expectRefusals(lags, laggard, WHILE_DROPPED);
  const requests: Promise<void>[] = [];
  // The undo is decided, and the metadata has yet to get its name.
  using _switch = beforeChange(
    ([sql]) => sql.includes("SET phase = 'ending'"),
    () => {
      requests.push(expectRefusal(lags, laggard, ['export during the undo', EXPORT]));
      return scene.world.sleep(200);
    },
  );
  const undone = await scene.ask(laggard, 'undo the drop', ({ management }) =>
    management.undrop({ volume: 'shop', id: null }),
  );
  if (undone.kind !== 'done') scene.world.violate('undo', 'the left-out files are gone');
  await must(requests[0], () => 'The undo has not ended an operation');
}

/** The commands for databases give the metadata a new group too. */
async function replaceMetadata(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  const at = timeText(scene.world.clock.calendar() - 1000);
  await scene.insist(laggard, 'restore the metadata', ({ db }) =>
    db.databases.restore(METADATA, { at, force: true }),
  );
  await expectRefusal(lags, laggard, ['export after a restore of the metadata', EXPORT]);
  await scene.insist(laggard, 'drop the metadata', ({ db }) =>
    db.databases.drop(METADATA, { force: true }),
  );
  await scene.insist(laggard, 'bring the metadata back', ({ db }) =>
    db.databases.restore(METADATA),
  );
  await expectRefusal(lags, laggard, ['export after an undone drop of the metadata', EXPORT]);
}

async function leaveOutPlainVolume(lags: LagScene, machine: Machine): Promise<void> {
  const request = { volume: 'plain', settings: {}, source: null };
  valueOf(await lags.scene.ask(machine, 'create', ({ management }) => management.create(request)));
  await markLeftOut(lags.scene, machine, request.volume);
}

/** The mark stands for an earlier recovery, a drop and its undo. */
export function markLeftOut(scene: AttachScene, machine: Machine, volume: string): Promise<void> {
  return scene.insist(machine, `mark ${volume}`, () => {
    const { operations, table } = scene.partsOf(machine);
    const { id } = operations.get(metadataDatabaseOf(volume)).record;
    return table.change(beginLeftOut(id, 'beginning'), 5000);
  });
}

async function expectRefusals(
  lags: LagScene,
  machine: Machine,
  commands: typeof COMMANDS,
): Promise<void> {
  await awaitServing(lags, machine);
  await lags.scene.world.sleep(SETTLED_MS);
  for (const command of Object.entries(commands)) await expectRefusal(lags, machine, command);
}

async function expectRefusal(
  { scene }: LagScene,
  machine: Machine,
  [what, { run, reason }]: readonly [string, Refused],
): Promise<void> {
  const { world } = scene;
  const at = timeText(world.clock.calendar() - 1000);
  const answer = await scene.ask(machine, what, (volumes) => run(volumes, at));
  const told = answer.kind === 'refused' ? answer.message : answer.kind;
  if (told.includes(reason)) world.count('consistent: refusals of a left-out volume');
  else world.violate('restored', `"${what}" of a left-out volume is answered: ${told}`);
}

function awaitServing({ scene }: LagScene, machine: Machine): Promise<void> {
  return scene.insist(machine, 'list', ({ db }) => db.databases.list());
}

/** The node has new SQLite files and old metadata, and no pin, as under release 0.7. */
async function recoverWithoutPin(lags: LagScene): Promise<void> {
  const fileGroups = lags.groupsOf('files');
  using _metadata = lags.starve('metadata');
  const hasSnapshot = (): boolean => lags.laggard.disk.files().some((one) => SET_ASIDE.test(one));
  // A leader that still has the entries sends those, and the node then keeps its checkpoint.
  for (let round = 0; round < 3 && !hasSnapshot(); round++) await missFileCommits(lags);
  assert(hasSnapshot(), () => 'The node has got no snapshot of a SQLite file');
  await recoverWithoutPast(lags, fileGroups);
}

async function recoverWithoutPast(lags: LagScene, groups: readonly GroupId[]): Promise<void> {
  const { scene, laggard } = lags;
  const { cluster, world } = scene;
  world.isWorking = false;
  world.hasLostEntries = true;
  laggard.crash('power');
  for (const folder of [`${DATA}/pinned`, `${DATA}/history`]) {
    const isOfGroup = new RegExp(`^${folder}/(${groups.join('|')})\\b`);
    for (const path of laggard.disk.files().filter((one) => isOfGroup.test(one)))
      laggard.disk.unlink(path, world.now);
    laggard.disk.keepNames(folder, world.now);
  }
  await recover(cluster, laggard);
}
