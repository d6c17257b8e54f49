/** A copy that fits is made, and one that does not is refused before it begins. */

import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { VolumeBlobs } from '../../../src/database/blobs/volume-blobs.ts';
import { MoveIn } from '../../../src/volume/store/move-in.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import {
  AMPLE_BYTES,
  NO_UNDO_BYTES,
  PHOTOS,
  type RescueScene,
  SETTLE_MS,
  SHOP,
  SPARE_BYTES,
} from './scene.ts';

type Copy = (running: Running) => Promise<unknown>;

const TABLE_BYTES = 1_500_000;
const TABLE = `CREATE TABLE bulk AS SELECT zeroblob(${TABLE_BYTES})`;

/** Leaves a disk just too full for any of the copies. */
const NO_COPY_BYTES = NO_UNDO_BYTES + SPARE_BYTES;

/** Both followers lack room, first for the trials and then for all copies. Then one has room. */
export async function refuseCopies(scene: RescueScene): Promise<void> {
  const { cluster, draw } = scene;
  const tight = draw.pick(cluster.members);
  const asked = scene.otherThan(tight);
  const others = cluster.members.filter((one) => one !== asked);
  await createRows(scene, asked);
  const at = await scene.losePhotos();
  await scene.inject(draw.pick(['kill', 'power']), tight, 1000);
  await scene.world.sleep(3 * SETTLE_MS);
  const refuse = async (run: Copy, full: readonly Machine[]): Promise<void> => {
    using _unbegun = intercept(
      MoveIn.prototype,
      'run',
      () => () => Promise.reject(new Error('A copy that cannot fit has begun')),
    );
    scene.expectNoRoom(await cluster.ask(asked, { client: 'operator', what: 'copy', run }), full);
  };
  for (const full of [[asked], others]) {
    for (const one of full) scene.leaveSpare(one, SPARE_BYTES);
    await refuse(forkOf(at), full);
    for (const one of full) await scene.expectPast(one, at);
    for (const one of full) scene.leaveSpare(one, AMPLE_BYTES);
  }
  const copies: Copy[] = [
    forkOf(at),
    ({ db }) => db.databases.fork('rows', 'past', { at: new Date(at) }),
    ...ordinaryCopies(at),
  ];
  for (const one of others) scene.leaveSpare(one, NO_COPY_BYTES);
  for (const run of copies) await refuse(run, others);
  for (const one of others) if (one !== tight) scene.leaveSpare(one, AMPLE_BYTES);
  for (const run of copies) await scene.demand(asked, 'copy with a majority', run);
  scene.leaveSpare(tight, AMPLE_BYTES);
}

/** The standby of two machines and a witness lacks room. An operator's copy is then refused. */
export async function refuseForStandby(scene: RescueScene): Promise<void> {
  const { cluster, world } = scene;
  const [asked, standby] = cluster.members as [Machine, Machine];
  await createRows(scene, asked);
  scene.leaveSpare(standby, NO_COPY_BYTES);
  await world.sleep(3 * SETTLE_MS);
  const run: Copy = ({ db }) => db.databases.fork('rows', 'copy');
  const outcome = await cluster.ask(asked, { client: 'operator', what: 'copy', run });
  scene.expectNoRoom(outcome, [standby]);
  scene.leaveSpare(standby, AMPLE_BYTES);
}

/** The disk is at the mark of its history, and then one copy away from that of growth. */
export async function copyAtMarks(scene: RescueScene): Promise<void> {
  const { first, world } = scene;
  await createRows(scene, first);
  await scene.create(SHOP);
  await scene.run((recording) =>
    recording.withSqlite((open) => {
      const connection = open('a.db');
      connection.exec(TABLE);
      connection.close();
    }),
  );
  for (const run of ordinaryCopies(await scene.moment())) {
    scene.leaveSpare(first, SPARE_BYTES);
    await scene.demand(first, 'copy at the mark', run);
  }
  const { id } = await scene.drop(SHOP);
  await world.sleep(SETTLE_MS);
  scene.leaveSpare(first, NO_UNDO_BYTES + TABLE_BYTES + SPARE_BYTES);
  const trial = { volume: SHOP, copy: 'try', settings: {}, moment: { kind: 'drop', id } } as const;
  scene.expectNoRoom(await scene.ask('try', ({ management }) => management.fork(trial)), [first]);
  await scene.get('undrop', ({ management }) => management.undrop({ volume: SHOP, id }));
  scene.leaveSpare(first, NO_UNDO_BYTES + 4 * TABLE_BYTES + SPARE_BYTES);
  await scene.get('fork', ({ management }) =>
    management.fork({ ...trial, moment: { kind: 'now' } }),
  );
  scene.leaveSpare(first, AMPLE_BYTES);
}

/** The only node that has some files does not answer for a while. */
export async function forkDuringSilence(scene: RescueScene): Promise<void> {
  const { cluster, first } = scene;
  const run = forkOf(await scene.losePhotos());
  let asked = 0;
  const silence = (): Promise<void> => {
    asked++;
    return Promise.reject(new QuorliteError('unavailable', 'a node does not answer'));
  };
  {
    using _fetch = intercept(VolumeBlobs.prototype, 'fetch', () => silence);
    using _read = intercept(VolumeBlobs.prototype, 'read', () => silence);
    const answer = await cluster.ask(first, { client: 'operator', what: 'fork', run });
    scene.expect(answer.kind === 'refused', `a fork without sound files is ${answer.kind}`);
    scene.expect(asked < PHOTOS.length, `a silent node was asked ${asked} times`);
  }
  await scene.demand(first, 'fork again', run);
}

async function createRows(scene: RescueScene, asked: Machine): Promise<void> {
  await scene.insist(asked, 'create', ({ db }) => db.databases.create('rows'));
  await scene.insist(asked, 'fill', ({ db }) => db.database('rows').execute(TABLE));
}

function forkOf(at: string): Copy {
  const fork = { volume: SHOP, copy: 'try', settings: {}, moment: { kind: 'time', at } } as const;
  return async ({ node }) => (await node.application.share()).volumes.management.fork(fork);
}

function ordinaryCopies(at: string): Copy[] {
  const script = async function* (): AsyncGenerator<Uint8Array> {
    yield await Promise.resolve(Buffer.from(TABLE));
  };
  return [
    ({ db }) => db.databases.restore('rows', { at: new Date(at) }),
    ({ db }) => db.databases.fork('rows', 'present'),
    ({ db }) => db.databases.load('loaded', script()),
  ];
}
