/** A script in which the other nodes stop one after the other, while the holder goes on. */

import { must } from '../../../src/base/pure/assert.ts';
import { append } from '../blobs/programs.ts';
import type { BlobScene } from '../blobs/scene.ts';
import type { Machine } from '../machine.ts';

/** Longer than the second for which a holder expects its own signal. */
const BACKLOG_MS = 3000;

/** With `fsync`, no call that has returned is lost, and calls return early again in between. */
export async function stopStandbys(scene: BlobScene): Promise<void> {
  const { world } = scene;
  const copy = await scene.copy();
  const { machine: holder, store } = copy.parts;
  const idle = must(copy.idle, () => 'The copy is busy');
  const others = scene.holders.filter((one) => one !== holder);
  /** Makes calls that leave a backlog, unless they wait for it. */
  const returnsEarly = async (): Promise<boolean> => {
    const calls = holder.ask(() => {
      void store.pause(BACKLOG_MS);
      return idle.perform((recording) => append('log', 100)(recording, scene.draw));
    });
    return (await Promise.race([calls, world.sleep(500)]))?.kind === 'done';
  };
  await scene.run(append('log', 100));
  for (const standby of others) {
    await scene.pause(5000);
    if (!(await returnsEarly())) world.violate('volume', 'calls wait although a majority runs');
    await stopInOrder(standby);
  }
  await holder.ask(() => idle.onDrained());
  await scene.pause(1000);
  if (await returnsEarly()) world.violate('volume', 'calls return after the majority has stopped');
  // The others then have a majority, and the next tenure compares all files.
  holder.crash('power');
  for (const standby of others) standby.start();
  await scene.pause(10_000);
  await scene.copy();
  holder.start();
  await scene.reread();
}

/** Takes the steps of a node that gets SIGTERM. */
async function stopInOrder(machine: Machine): Promise<void> {
  await machine.ask(async ({ node }) => {
    const jointStop = must(node.application.jointStop, () => `${machine.id} is no member`);
    jointStop.onSignal();
    await jointStop.awaitHolders();
  });
  await machine.stop();
}
