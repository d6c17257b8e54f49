/** The promises of `--keep-free`, of the drop of a fork, and of `volume erase`. */

import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { CopyRoom } from '../../../src/cluster/control/copy-room.ts';
import { portOf } from '../../../src/node/node-port.ts';
import { backupOf } from '../../../src/sdk/api/backup.ts';
import type { StoredClaim } from '../../../src/sqlite/request/database-settings.ts';
import { VolumeSnapshots } from '../../../src/volume/service/snapshots.ts';
import { unlink, upload } from '../blobs/programs.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import { AMPLE_BYTES, PHOTOS, SETTLE_MS, SHOP } from '../rescue/scene.ts';
import { collect } from '../volume/restores.ts';
import { addRow, KUBELET_MS, LINE_BYTES, type LineScene } from './scene.ts';

/** Less than any one undo has. */
const STEP_BYTES = 60_000;

const CLAIM: StoredClaim = {
  namespace: 'default',
  name: 'backup',
  uid: 'uid',
  storageClass: 'quorlite',
  accessModes: ['ReadWriteOnce'],
  reclaimPolicy: 'Delete',
  createdAt: '2027-01-01T00:00:00Z',
  persistentVolume: 'claimed',
  capacityBytes: AMPLE_BYTES,
  isReadOnly: false,
  mountOptions: [],
  isEphemeral: false,
  annotated: [],
  state: 'used',
};

const BULK = 'CREATE TABLE bulk AS SELECT zeroblob(1500000)';

/** One disk of three fills step by step. History goes, then a fork's undo, then a larger one. */
export async function giveWayInOrder(scene: LineScene): Promise<void> {
  const { cluster, draw, world } = scene;
  const tight = draw.pick(cluster.members);
  const at = await scene.losePhotos();
  await scene.createWith('real', PHOTOS);
  await scene.clone(SHOP, 'fork');
  await scene.change('fork', upload('own'));
  const real = await scene.drop('real');
  await scene.drop('fork');
  await world.sleep(SETTLE_MS);
  await scene.inject(draw.pick(['kill', 'power']), tight, 1000);
  await world.sleep(3 * SETTLE_MS);
  scene.leaveAboveLine(tight, STEP_BYTES);
  await scene.expectPast(tight, at);
  const seen = new Set<string>();
  for (let step = 0; step < 30 && !seen.has('fork,real'); step++) {
    await scene.squeeze(tight, 1000);
    seen.add(scene.subjectsOf(tight, 'undo-deleted'));
  }
  const order = [...seen].join(' > ');
  scene.expect(order === ' > fork > fork,real', `the undos went in the order "${order}"`);
  scene.expect(scene.subjectsOf(tight, 'history-short').includes(SHOP), 'no problem names a cut');
  await scene.expectPast(scene.otherThan(tight), at);
  await scene.undrop(real);
}

/** Far below the line, nothing is refused. A drop warns unless some node has room for its undo. */
export async function workBelowLine(scene: LineScene): Promise<void> {
  const { cluster, world } = scene;
  for (const one of cluster.members) scene.leaveAboveLine(one, -LINE_BYTES / 4);
  await scene.createWith(SHOP, PHOTOS);
  await scene.clone(SHOP, 'fork');
  const lost = await scene.dropNow(SHOP);
  scene.expect(/--keep-free/.test(lost.warnings.join()), 'a drop promises an undo without room');
  await world.sleep(KUBELET_MS);
  await scene.expectDropped('');
  // In some round, a short node answers before the one with room.
  for (const roomy of cluster.members) {
    for (const one of cluster.members)
      scene.leaveAboveLine(one, one === roomy ? AMPLE_BYTES : -LINE_BYTES / 4);
    await world.sleep(KUBELET_MS);
    const { id, warnings } = await scene.dropNow('fork');
    scene.expect(warnings.length === 0, `${roomy.id} has room, but: ${warnings.join()}`);
    await world.sleep(SETTLE_MS);
    await scene.undrop({ volume: 'fork', id: Number(id), life: scene.lifeOf('fork') });
  }
}

/** The copies of an undrop take all disks below the line, and then the attempt fails. */
export async function failUndrop(scene: LineScene): Promise<void> {
  const { cluster, world } = scene;
  await scene.create(SHOP);
  await scene.run((recording) =>
    recording.withSqlite((open) => {
      const connection = open('a.db');
      connection.exec(BULK);
      connection.close();
    }),
  );
  const dropped = await scene.drop(SHOP);
  await world.sleep(SETTLE_MS);
  for (const one of cluster.members) scene.leaveAboveLine(one, STEP_BYTES);
  let attempts = 0;
  using _failing = intercept(
    CopyRoom.prototype,
    'confirm',
    (confirm) =>
      async function (this: CopyRoom) {
        if (attempts++ > 0) return await confirm.call(this);
        await world.sleep(KUBELET_MS);
        throw new QuorliteError('moved', 'the leader has changed');
      },
  );
  await scene.undrop(dropped);
}

/** Only a fork with nothing of its own goes without an undo. */
export async function dropForks(scene: LineScene): Promise<void> {
  const { cluster, draw, world } = scene;
  await scene.createWith(SHOP, ['photo']);
  await scene.clone(SHOP, 'read');
  await scene.inject(draw.pick(['kill', 'power']), draw.pick(cluster.members), 1000);
  await world.sleep(SETTLE_MS);
  const { id, copyOf } = await scene.dropNow('read');
  scene.expect(id === null && copyOf?.volume === SHOP, 'an unchanged fork keeps an undo');
  await scene.expectDropped('');
  for (const [at, change] of [addRow, upload('photo'), unlink('photo')].entries()) {
    await scene.clone(SHOP, `changed-${at}`);
    await scene.change(`changed-${at}`, change);
    await scene.undrop(await scene.drop(`changed-${at}`));
  }
  await scene.clone(SHOP, 'late');
  await scene.clone(SHOP, 'last');
  await scene.clone(SHOP, 'orphan');
  await dropDuring(scene, 'late', () => scene.change('late', addRow));
  await dropDuring(scene, 'last', () => scene.drop(SHOP));
  await scene.create(SHOP);
  await scene.undrop(await scene.drop('orphan'));
}

/** Without a line, an unchanged fork comes back as in earlier releases. A claim's does not. */
export async function dropWithoutLine(scene: LineScene): Promise<void> {
  await scene.createWith(SHOP, ['photo']);
  await scene.clone(SHOP, 'plain');
  await scene.undrop(await scene.drop('plain'));
  await scene.clone(SHOP, 'claimed', { claim: CLAIM });
  const { id } = await scene.dropNow('claimed');
  scene.expect(id === null, 'the unchanged clone of a claim keeps an undo');
}

/** The limit of the history takes the moment of a fork, which is then its last copy. */
export async function dropLastCopy(scene: LineScene): Promise<void> {
  await scene.createWith(SHOP, ['photo']);
  await scene.clone(SHOP, 'safe');
  const isCut = (machine: Machine): boolean => scene.subjectsOf(machine, 'history-short') !== '';
  for (let round = 0; round < 3 || !scene.cluster.members.every(isCut); round++) {
    await scene.change(SHOP, ...PHOTOS.map(upload));
    await scene.world.sleep(SETTLE_MS);
  }
  const { id } = await scene.get('drop', ({ management }) => management.drop('safe', true));
  scene.expect(id !== null, 'the last copy of a moment keeps no undo');
}

/** A load and a restore warn if their copy takes all disks below the line, and only then. */
export async function copyAcrossLine(scene: LineScene): Promise<void> {
  const { cluster, first, world } = scene;
  await scene.insist(first, 'create', ({ db }) => db.databases.create('rows'));
  await scene.insist(first, 'fill', ({ db }) => db.database('rows').execute(BULK));
  const replacements = [loadAgain, restoreInPlace];
  for (const roomBytes of [AMPLE_BYTES, STEP_BYTES])
    for (const replace of replacements) {
      // Earlier history would give way first.
      for (const one of cluster.members) scene.leaveAboveLine(one, -LINE_BYTES / 4);
      await world.sleep(SETTLE_MS);
      for (const one of cluster.members) scene.leaveAboveLine(one, roomBytes);
      await scene.demand(first, replace.name, async (running) => {
        const said = (await replace(running)).join();
        const warns = said.includes('--keep-free');
        scene.expect(warns === (roomBytes === STEP_BYTES), `${replace.name} says "${said}"`);
      });
    }
}

async function loadAgain({ db, node }: Running): Promise<readonly string[]> {
  const { pieces } = await portOf(node, true).database('rows').backup(backupOf({}, 30_000));
  const file = Buffer.concat(await collect(pieces));
  const warnings: string[] = [];
  await db.databases.load('rows', file, { onWarning: (text) => warnings.push(text) });
  return warnings;
}

async function restoreInPlace({ db }: Running): Promise<readonly string[]> {
  const { index } = await db.database('rows').execute('INSERT INTO bulk VALUES (1)');
  return (await db.databases.restore('rows', { at: index })).warnings ?? [];
}

/** Three volumes have had one name. One is erased while a node is away, and the others stay. */
export async function eraseWhileAway(scene: LineScene): Promise<void> {
  const { cluster, draw, world } = scene;
  await scene.createWith(SHOP, []);
  const first = await scene.drop(SHOP);
  await scene.createWith(SHOP, PHOTOS);
  const { id } = await scene.drop(SHOP);
  await scene.createWith(SHOP, []);
  const third = await scene.drop(SHOP);
  await scene.undrop(first);
  await world.sleep(3 * SETTLE_MS);
  for (const one of cluster.members) scene.leaveAboveLine(one, AMPLE_BYTES);
  const gainOf = ({ disk }: Machine): number => disk.freeBytes - LINE_BYTES - AMPLE_BYTES;
  const away = scene.inject(draw.pick(['kill', 'power']), draw.pick(cluster.members), SETTLE_MS);
  await world.sleep(5000);
  await scene.get('erase', ({ management }) => management.erase({ volume: SHOP, id }));
  await away;
  await world.sleep(SETTLE_MS);
  for (const one of cluster.members)
    scene.expect(gainOf(one) > 1_000_000, `${one.id} has gained only ${gainOf(one)} bytes`);
  await scene.expectDropped(SHOP);
  await scene.undropAs(third, 'third');
  const at = await scene.moment();
  await scene.get('erase', ({ management }) => management.erase({ volume: SHOP, id: null }));
  await scene.expectDropped('');
  await scene.expectPast(scene.first, at);
  await scene.compare(SHOP);
}

/** Something happens after a drop has looked at a fork. The fork must be able to come back. */
async function dropDuring(
  scene: LineScene,
  volume: string,
  act: () => Promise<unknown>,
): Promise<void> {
  const taken = Promise.withResolvers<void>();
  const acted = Promise.withResolvers<void>();
  using _late = intercept(
    VolumeSnapshots.prototype,
    'take',
    (take) =>
      async function (this: VolumeSnapshots, ...what) {
        const snapshot = await take.apply(this, what);
        taken.resolve();
        await acted.promise;
        return snapshot;
      },
  );
  const dropping = scene.dropNow(volume);
  await taken.promise;
  await act();
  acted.resolve();
  const { id } = await dropping;
  scene.expect(id !== null, `${volume} had data of its own, and keeps no undo`);
  await scene.undrop({ volume, id: Number(id), life: scene.lifeOf(volume) });
}
