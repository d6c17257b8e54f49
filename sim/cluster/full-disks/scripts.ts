/** Scripts in which one commit of many entries meets a disk that cannot hold it. */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { valueOf } from '../attach/scene.ts';
import type { Machine } from '../machine.ts';
import { AMPLE_BYTES } from './disks.ts';
import { ORDERS } from './orders.ts';
import { BEHIND, type FullScene } from './scene.ts';

/** How a large commit comes to the cluster. */
export type Route = 'sql' | 'volume';

/** With the weight 32, two copies of this are more than one copy and the room that it leaves. */
const LARGE_BYTES = 2_600_000;

/** With the weight 32, far fewer than so many writes of this size fill a short disk. */
const SMALL_BYTES = 15_000;
const SMALL_WRITES_MAX = 200;

/** The room for a database of a few pages. It is less than a file of the journal. */
const SMALL_COPY_BYTES = 50_000;

/** So many small writes fill the files of a journal several times. */
const JOURNAL_WRITES = 150;

const OFFER_MS = 15_000;

/** So many volumes with long patterns exceed the memory for the catalog's pages. */
const WORDY_VOLUMES = 10;

/** A large commit is ready to begin on the machine that leads its database. */
interface Prepared {
  readonly leader: Machine;
  /** Resolves with whether the commit was acknowledged. */
  readonly commit: () => Promise<boolean>;
}

/** A follower has room for one copy of a commit, and not for two. It must get the commit. */
export async function outgrowFollower(scene: FullScene, route: Route): Promise<void> {
  const { leader, commit } = await prepare(scene, route);
  const small = followerOf(scene, leader);
  scene.diskOf(small).leave(scene.roomForCopy(LARGE_BYTES));
  await expectCommit(scene, commit);
  await scene.expectCatchUp(small);
  await scene.restart([small]);
  await scene.expectCatchUp(small);
  await scene.finish();
}

/** A follower has no room for a commit. It stays behind and says so, until it has that room. */
export async function leaveFollowerBehind(scene: FullScene, route: Route): Promise<void> {
  const { leader, commit } = await prepare(scene, route);
  const small = followerOf(scene, leader);
  const disk = scene.diskOf(small);
  // With the weight 1, only the pages of the commit do not fit. With more, neither does its log.
  disk.leave(Math.min(scene.weight * 2 * LARGE_BYTES, FREE_BYTES.growth));
  await expectCommit(scene, commit);
  await expectBehind(scene, small);
  await scene.restart([small]);
  await expectBehind(scene, small);
  await scene.expectWrites(leader);
  disk.leave(scene.roomForCopy(LARGE_BYTES));
  await scene.expectCatchUp(small);
  await scene.finish();
}

/** A follower has given up a commit, and then the leader dies. Room must be all that it needs. */
export async function loseLeaderMeanwhile(scene: FullScene): Promise<void> {
  const { leader, commit } = await prepare(scene, 'volume');
  const small = followerOf(scene, leader);
  const disk = scene.diskOf(small);
  disk.leave(FREE_BYTES.growth);
  await expectCommit(scene, commit);
  await expectBehind(scene, small);
  leader.crash('kill');
  small.crash('kill');
  disk.leave(AMPLE_BYTES);
  small.start();
  await scene.expectWrites(small);
  leader.start();
  await scene.finish();
}

/** Small writes fill the followers, but not the leader. They must be refused while a drop fits. */
export async function fillMajority(scene: FullScene): Promise<void> {
  const { steps, orders, world } = scene;
  const { leader } = await prepare(scene, 'sql');
  await orders.execute(leader, 'CREATE TABLE filler (data)');
  for (const machine of steps.hosts)
    if (machine !== leader) scene.diskOf(machine).leave(FREE_BYTES.writes + 2 * LARGE_BYTES);
  const insert = `INSERT INTO filler VALUES (randomblob(${SMALL_BYTES}))`;
  let told = await orders.execute(leader, insert);
  for (let left = SMALL_WRITES_MAX; told === 'done' && left > 0; left--) {
    await world.sleep(100);
    told = await orders.execute(leader, insert);
  }
  if (told !== 'refused') world.violate('room', `the last write to full disks is ${told}`);
  if ((await orders.execute(leader, 'DROP TABLE filler')) !== 'done')
    world.violate('room', 'a table cannot be dropped from full disks');
  await scene.finish();
}

/** Small writes fill one follower. After a deletion and `VACUUM`, it needs only the new size. */
export async function fillFollower(scene: FullScene): Promise<void> {
  const { orders, world, steps } = scene;
  const { leader } = await prepare(scene, 'sql');
  const small = followerOf(scene, leader);
  const expectDone = async (statement: string): Promise<void> => {
    if ((await orders.execute(leader, statement)) !== 'done')
      world.violate('room', `${statement} fails, although a majority has room`);
  };
  await expectDone('CREATE TABLE filler (data)');
  scene.diskOf(small).leave(LARGE_BYTES / 2);
  for (let left = SMALL_WRITES_MAX; left > 0; left--) {
    await expectDone(`INSERT INTO filler VALUES (randomblob(${SMALL_BYTES}))`);
    await world.sleep(50);
  }
  await orders.writeRow(leader, 'request');
  await expectBehind(scene, small);
  if (steps.draw.pick([false, true])) await scene.restart([small]);
  await expectDone('DROP TABLE filler');
  await expectDone('VACUUM');
  // The leader offers an earlier, large snapshot for some seconds.
  await world.sleep(OFFER_MS);
  scene.diskOf(small).leave(SMALL_COPY_BYTES);
  await scene.expectCatchUp(small);
  await scene.finish();
}

/** The other program takes the room of the leader, or of all nodes, in the middle of a commit. */
export async function takeRoomMidway(
  scene: FullScene,
  { route, from }: { readonly route: Route; readonly from: 'leader' | 'all' },
): Promise<void> {
  const { steps, world } = scene;
  const { leader, commit } = await prepare(scene, route);
  const follower = followerOf(scene, leader);
  const victims = from === 'all' ? steps.cluster.members : [leader];
  const leftBytes = steps.draw.pick([0, 100_000, scene.weight * 400_000]);
  const taken = steps.awaitMoment<void>('large commit', (onReached) => {
    scene.diskOf(leader).afterGrowth(steps.draw.between(300_000, LARGE_BYTES), () => {
      for (const machine of victims) scene.diskOf(machine).leave(leftBytes);
      onReached();
    });
  });
  const committing = commit();
  await taken;
  world.count('full disks: room taken midway');
  await scene.checkCopies();
  if (from === 'leader') await scene.expectWrites(follower);
  await scene.restart([leader]);
  await scene.checkCopies();
  await scene.finish(committing);
}

/** All nodes restart without a free byte, while their logs have commits that they must replay. */
export async function restartWithoutRoom(scene: FullScene): Promise<void> {
  const { steps } = scene;
  for (const route of ['volume', 'sql'] as const)
    await expectCommit(scene, (await prepare(scene, route, LARGE_BYTES / 3)).commit);
  for (const disk of scene.disks) disk.takeAll();
  for (let left = 3; left > 0; left--) {
    await scene.restart(steps.cluster.members);
    await steps.pause(2000);
  }
  await scene.checkCopies();
  await scene.finish();
}

/** The catalog's pages outgrow the memory of a node without a free byte. It must wait for room. */
export async function outgrowCatalog(scene: FullScene): Promise<void> {
  const { steps, world } = scene;
  const leader = await steps.leaderOf(ORDERS);
  const full = followerOf(scene, leader);
  scene.diskOf(full).takeAll();
  const exclude = Array.from({ length: 100 }, (_, at) => `${at}`.padEnd(255, 'x'));
  for (let at = 0; at < WORDY_VOLUMES; at++) {
    const request = { volume: `wordy${at}`, settings: { exclude }, source: null };
    valueOf(await steps.ask(leader, 'create', ({ management }) => management.create(request)));
  }
  await scene.restart([full]);
  await steps.pause(5000);
  if (!scene.reports(full, BEHIND)) world.violate('room', `${full.id} does not say that it waits`);
  await scene.finish();
}

/** The standby is down, and the witness has no room beside its files. Writes must go on. */
export async function fillWitness(scene: FullScene): Promise<void> {
  const { steps, orders, world } = scene;
  const { leader } = await prepare(scene, 'sql');
  const standby = followerOf(scene, leader);
  const witness = steps.cluster.members.find(({ role }) => role === 'witness');
  await orders.execute(leader, 'CREATE TABLE filler (data)');
  standby.crash('kill');
  // The note of a gap is an empty file, which a simulated disk without a free byte refuses.
  const leftBytes = steps.draw.pick([1, 4096, SMALL_COPY_BYTES]);
  scene.diskOf(must(witness, () => 'No witness')).leave(leftBytes);
  const insert = `INSERT INTO filler VALUES (randomblob(${SMALL_BYTES}))`;
  for (let left = JOURNAL_WRITES; left > 0; left--) {
    const told = await orders.execute(leader, insert);
    if (told === 'done') continue;
    world.violate('room', `a write beside a full witness is ${told}`);
    break;
  }
  await orders.writeRow(leader, 'request');
  await scene.expectRisk(leader);
  standby.start();
  await scene.finish();
}

async function prepare(scene: FullScene, route: Route, bytes = LARGE_BYTES): Promise<Prepared> {
  const { steps, orders } = scene;
  const leader = await steps.leaderOf(ORDERS);
  if (route === 'sql') {
    const commit = async (): Promise<boolean> =>
      (await orders.writeBulk(leader, 'request', bytes)) === 'done';
    return { leader, commit };
  }
  const holder = must(await scene.hold(leader), () => 'The volume cannot be attached');
  await steps.expectCommit(holder);
  return { leader, commit: () => holder.commit(bytes) };
}

function followerOf({ steps }: FullScene, leader: Machine): Machine {
  return steps.draw.pick(steps.hosts.filter((one) => one !== leader));
}

async function expectCommit({ world }: FullScene, commit: Prepared['commit']): Promise<void> {
  if (!(await commit()))
    world.violate('room', 'a large commit fails, although a majority has room');
}

async function expectBehind(scene: FullScene, machine: Machine): Promise<void> {
  const behind = await scene.checkCopies();
  if (!behind.includes(machine)) scene.world.violate('room', `${machine.id} is not behind`);
  else if (!scene.reports(machine, BEHIND))
    scene.world.violate('room', `${machine.id} is behind, and does not say why`);
  await scene.expectUnhealthy();
}
