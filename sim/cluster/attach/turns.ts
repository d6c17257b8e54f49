/** Volumes that wait for their turn. A simulated holder never ends its turn, as a stuck mount. */

import { type AttachScene, valueOf } from './scene.ts';

const VOLUMES = ['a', 'b', 'c', 'd'];

/** The manual's limit for a turn, and a time in which a claim surely ends. */
const TURN_MS = 2000;
const CLAIM_MS = 1000;

const IN_TURN = { wait: true, takesTurn: true };

/** A drained node gets none of the volumes for which a healthy node has had no time yet. */
export async function failOverInTurns(scene: AttachScene): Promise<void> {
  const { world } = scene;
  await scene.create(...VOLUMES);
  const { leader, one, other } = scene.cast;
  await scene.insist(leader, 'drain', ({ db }) => db.cluster.drain(leader.id));
  for (const volume of VOLUMES) await scene.hold(one, volume);
  const wish = { ...IN_TURN, patienceMs: 20_000 };
  const reluctant = VOLUMES.map((volume) => scene.attach(leader, volume, wish));
  const waiting = VOLUMES.map((volume) => scene.attach(other, volume, wish));
  await scene.pause(1000);
  const killedMs = world.now;
  void scene.inject('kill', one, 30_000);
  const answers = await Promise.all(waiting);
  const turns = Math.floor((world.now - killedMs) / TURN_MS);
  scene.expect(
    answers.every(({ kind }) => kind === 'done'),
    'the healthy node lacks a volume',
  );
  scene.expect(turns === VOLUMES.length - 1, `the last volume has waited for ${turns} turns`);
  await scene.expectCommit(...answers.map(valueOf));
  await Promise.all(reluctant);
}

/** What happens during the wait counts, and a request that gets nothing passes its turn on. */
export async function changeBeforeTurn(scene: AttachScene): Promise<void> {
  const { world } = scene;
  await scene.create(...VOLUMES);
  const { one, other } = scene.cast;
  const first = await scene.hold(one, 'a', IN_TURN);
  const gone = scene.attach(one, 'b', { ...IN_TURN, patienceMs: 100 });
  const overtaken = scene.attach(one, 'c', { takesTurn: true });
  await scene.hold(other, 'c');
  scene.expectRefused(await gone, 'has gone');
  const next = scene.hold(one, 'd', IN_TURN);
  const releasedMs = world.now;
  await first.release();
  await next;
  scene.expect(world.now - releasedMs < CLAIM_MS, 'a request without a volume keeps its turn');
  scene.expectRefused(await overtaken, `in use on node ${other.id}`);

  const drained = scene.attach(one, 'b', { ...IN_TURN, patienceMs: 10_000 });
  await world.sleep(100);
  await scene.insist(one, 'drain', ({ db }) => db.cluster.drain(one.id));
  await world.sleep(TURN_MS + CLAIM_MS / 2);
  scene.expect(scene.holderOf('b') === null, 'a node that was drained meanwhile goes first');
  await scene.expectCommit(valueOf(await drained));
}
