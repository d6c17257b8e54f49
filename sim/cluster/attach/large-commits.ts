/** Staged commits of a holder that cannot lead, beside a witness and a full disk. */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { recordsOf } from '../../../src/volume/tables/databases.ts';
import { LARGE_LIMITS } from '../volume/large.ts';
import type { Holder } from './holder.ts';
import { type AttachScene, valueOf } from './scene.ts';

/** A request to a dead leader may first time out. */
const COMMIT_MS = 60_000;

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
  second.disk.capacity = { bytes: FREE_BYTES.temporary - 1, counts: () => false };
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

async function stage(scene: AttachScene, holder: Holder): Promise<void> {
  const { agent } = scene.partsOf(holder.machine);
  const groups = (): string =>
    [...recordsOf(agent.catalog, holder.volume).values()].map(({ id }) => id).join();
  const before = groups();
  const isDone = await Promise.race([holder.commit(200_000), scene.world.sleep(COMMIT_MS)]);
  scene.expect(isDone === true, 'a large commit has not returned');
  scene.expect(groups() === before, 'a large commit was a load');
}
