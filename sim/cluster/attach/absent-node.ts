import { LEFT_BYTES } from '../../../src/base/disk/account.ts';
import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { must } from '../../../src/base/pure/assert.ts';
import type { Machine } from '../machine.ts';
import { commit } from '../recovery/volume.ts';
import { reload } from './non-voters.ts';
import { type AttachScene, valueOf } from './scene.ts';

const FILES = 8;

/** A copy waits this long for a node that is connected, but slow. */
const WAIT_MS = 5000;

/** A standby that is down delays no copy of a restore, and one that is full blocks no copy. */
export async function restoreWithoutNode(scene: AttachScene): Promise<void> {
  const { world } = scene;
  await scene.create('shop');
  const active = must(scene.hosts[0], () => 'No node has data');
  const standby = must(scene.hosts[1], () => 'Only one node has data');
  const holder = await scene.hold(active, 'shop');
  for (let file = 1; file < FILES; file++) await holder.perform(commit(`${file}.db`));
  await holder.release();
  valueOf(await scene.ask(active, 'drop', ({ management }) => management.drop('shop', false)));
  standby.crash('power');
  await scene.pause(15_000);
  const beganMs = world.now;
  const request = { volume: 'shop', id: null };
  valueOf(await scene.ask(active, 'undrop', ({ management }) => management.undrop(request)));
  const tookMs = world.now - beganMs;
  scene.expect(tookMs < WAIT_MS, `the restore has taken ${tookMs} ms`);
  standby.start();
  await scene.pause(15_000);
  await copyBesideFullDisk(scene, active, standby);
}

/** The witness keeps the copy of a large commit, and later passes it to the standby. */
async function copyBesideFullDisk(
  scene: AttachScene,
  active: Machine,
  standby: Machine,
): Promise<void> {
  await scene.create('wiki');
  const holder = valueOf(await scene.attach(active, 'wiki'));
  holder.limits = { commitPages: 12 };
  await reload(scene, holder, WAIT_MS);
  standby.disk.capacity = { bytes: LEFT_BYTES.copy - 1, counts: () => false };
  await reload(scene, holder, 4 * WAIT_MS);
  active.crash('power');
  standby.disk.capacity = null;
  await scene.pause(15_000);
  await scene.expectCommit(valueOf(await scene.attach(standby, 'wiki')));
  active.start();
}

/** A standby whose disk hangs learns of no copy. The witness keeps the copy in its place. */
export async function copyBesideHungDisk(scene: AttachScene): Promise<void> {
  await scene.create('wiki');
  const active = must(scene.hosts[0], () => 'No node has data');
  const standby = must(scene.hosts[1], () => 'Only one node has data');
  const holder = valueOf(await scene.attach(active, 'wiki'));
  holder.limits = { commitPages: 12 };
  await reload(scene, holder, WAIT_MS);
  const recoversAt = scene.world.now + 60_000;
  standby.disk.condition.hangUntil = recoversAt;
  await reload(scene, holder, 8 * WAIT_MS);
  await reload(scene, holder, WAIT_MS);
  active.crash('power');
  await scene.pause(recoversAt + 15_000 - scene.world.now);
  await scene.expectCommit(valueOf(await scene.attach(standby, 'wiki')));
  active.start();
}

/** A witness without room cannot keep a copy, so the copy waits for a standby that is only slow. */
export async function copyBesideSlowDisk(scene: AttachScene): Promise<void> {
  await scene.create('wiki');
  const active = must(scene.hosts[0], () => 'No node has data');
  const standby = must(scene.hosts[1], () => 'Only one node has data');
  const witness = must(
    scene.cluster.members.find(({ role }) => role === 'witness'),
    () => 'The cluster has no witness',
  );
  const holder = valueOf(await scene.attach(active, 'wiki'));
  holder.limits = { commitPages: 12 };
  await reload(scene, holder, WAIT_MS);
  const { condition } = standby.disk;
  const { syncMs } = condition;
  condition.syncMs = 1000;
  const { disks } = scene.partsOf(active).node.opened;
  for (let count = 0; !disks.isSick(standby.id); count++) {
    scene.expect(count < 100, 'the slow disk does not count as sick');
    await holder.commit(10);
    await scene.pause(500);
  }
  witness.disk.capacity = { bytes: FREE_BYTES.growth - 1, counts: () => false };
  await reload(scene, holder, 40 * WAIT_MS);
  active.crash('power');
  condition.syncMs = syncMs;
  await scene.pause(15_000);
  await scene.expectCommit(valueOf(await scene.attach(standby, 'wiki')));
  witness.disk.capacity = null;
  active.start();
}
