/** Staged commits of a holder that cannot lead, beside a witness and a full disk. */

import { accountOf, LEFT_BYTES } from '../../../src/base/disk/account.ts';
import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { recordsOf } from '../../../src/volume/tables/databases.ts';
import { StagedCommit } from '../../../src/volume/tables/staged-commit.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import { LARGE_LIMITS } from '../volume/large.ts';
import type { Holder } from './holder.ts';
import { type AttachScene, valueOf } from './scene.ts';

/** A request to a dead leader may first time out. */
const COMMIT_MS = 60_000;

const FILL_BYTES = 2_000_000;

/** The script, for two voters, a witness and a replica. */
export async function stageWithoutVote(scene: AttachScene): Promise<void> {
  const { first } = scene;
  const second = must(scene.hosts[1], () => 'Only one node has data');
  const replica = must(scene.hosts.at(-1), () => 'There is no replica');
  await scene.create('wiki');
  const holder = valueOf(await scene.attach(replica, 'wiki'));
  holder.limits = LARGE_LIMITS;
  await scene.expectCommit(holder);
  // Each voter dies during a commit, and gets the rest of it later.
  for (const voter of [first, second]) {
    const outage = scene.world.sleep(10).then(() => scene.inject('kill', voter, 7000));
    await stage(scene, holder);
    await outage;
    await scene.pause(3000);
  }
  second.disk.capacity = { bytes: LEFT_BYTES.copy - 1, counts: () => false };
  await stage(scene, holder);
  second.crash('power');
  await stage(scene, holder);
  // Now only the witness has the last commit.
  for (const machine of [first, replica]) machine.crash('power');
  second.disk.capacity = null;
  second.start();
  await scene.pause(15_000);
  await scene.expectCommit(valueOf(await scene.attach(second, 'wiki')));
  for (const machine of [first, replica]) machine.start();
}

/** A fill needs twice its size. A staged commit keeps its room from the volumes of all nodes. */
export async function shareRoom(scene: AttachScene): Promise<void> {
  const { first, hosts, world } = scene;
  const holderOf = async (volume: string, machine: Machine): Promise<Holder> => {
    await scene.create(volume);
    return valueOf(await scene.attach(machine, volume));
  };
  const holder = await holderOf('wiki', first);
  const others = [await holderOf('near', first), await holderOf('far', scene.otherThan(first))];
  holder.limits = LARGE_LIMITS;
  await scene.expectCommit(holder);
  const leaveRoom = (copies: number): void => {
    const bytes = FREE_BYTES.growth + copies * FILL_BYTES;
    for (const { disk } of hosts) disk.capacity = { bytes, counts: () => false };
  };
  world.space.wasShort = true;
  leaveRoom(1.7);
  await world.sleep(5000);
  const filling = holder.commit(FILL_BYTES);
  await world.sleep(5000);
  scene.expect(holder.refusals > 0, 'a commit was staged without the room for that');
  leaveRoom(2.3);
  const isFilled = await Promise.race([filling, world.sleep(COMMIT_MS)]);
  scene.expect(isFilled === true, 'a commit was refused, although it had room');
  const sent = Promise.withResolvers<void>();
  // The nodes apply the first parts, and so learn the new size of the database.
  let unheldParts = 4;
  using _slow = intercept(
    StagedCommit.prototype,
    'shorten',
    (shorten) =>
      async function (this: StagedCommit, partsMax) {
        if (unheldParts-- <= 0) await sent.promise;
        await shorten.call(this, partsMax);
      },
  );
  for (const { disk } of hosts) disk.capacity = null;
  await world.sleep(5000);
  const before = holder.roomBytes;
  const account = accountOf(scene.partsOf(first).node.opened.disk);
  const owedBefore = account.owedBytes;
  const staging = stage(scene, holder);
  await world.sleep(5000);
  const promisedBytes = account.owedBytes - owedBefore + account.reservedBytes;
  scene.expect(promisedBytes < 450_000, `a commit of 200 kB is promised ${promisedBytes} bytes`);
  for (const { volume, roomBytes } of others)
    scene.expect(before - roomBytes > 350_000, `${volume} may take the room of a staged commit`);
  sent.resolve();
  await staging;
  await world.sleep(5000);
  for (const { volume, roomBytes } of others)
    scene.expect(before - roomBytes < 300_000, `${volume} has not got its room back`);
}

async function stage(scene: AttachScene, holder: Holder): Promise<void> {
  const { agent } = scene.partsOf(holder.machine);
  const groups = (): string =>
    [...recordsOf(agent.catalog, holder.volume).values()].map(({ id }) => id).join();
  const before = groups();
  const isDone = await Promise.race([holder.commit(200_000), scene.world.sleep(COMMIT_MS)]);
  scene.expect(isDone === true, 'a large commit has not returned');
  scene.expect(groups() === before, 'a large commit was a load');
}
