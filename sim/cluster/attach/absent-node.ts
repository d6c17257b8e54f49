import { must } from '../../../src/base/pure/assert.ts';
import { commit } from '../recovery/volume.ts';
import { type AttachScene, valueOf } from './scene.ts';

const FILES = 8;

/** A copy waits this long for a node that is down. */
const WAIT_MS = 5000;

/** A node that is down delays a restore once, and not once for each SQLite file. */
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
  scene.expect(tookMs < FILES * WAIT_MS, `the restore has taken ${tookMs} ms`);
  standby.start();
}
