/** A holder outlasts a pause of less than two election timeouts, and any reset of a connection. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Machine } from '../machine.ts';
import type { Holder } from './holder.ts';
import type { AttachScene } from './scene.ts';

/** A killed holder that leads nothing is replaced within this time, whatever the timeout. */
const REPLACED_MS = 1000;

/** Pauses each node in turn, while all hold a volume. */
export async function pauseHolders(scene: AttachScene): Promise<void> {
  const holders = await holdEverywhere(scene);
  for (const machine of scene.hosts) {
    const pause = pauseFor(scene, machine, 1.9 * timeoutOf(scene));
    await Promise.all([pause, scene.expectCommit(...holders)]);
    await expectKept(scene, holders);
  }
}

/** Resets the connections of each node in turn. New ones fail for a while. */
export async function resetConnections(scene: AttachScene): Promise<void> {
  const holders = await holdEverywhere(scene);
  for (const machine of scene.hosts) {
    const commits = scene.expectCommit(...holders);
    await scene.world.sleep(scene.draw.below(10));
    for (const { number } of scene.hosts) scene.world.network.reset(machine.number, number);
    await Promise.all([scene.inject('isolate', machine, timeoutOf(scene) / 2), commits]);
    await expectKept(scene, holders);
  }
}

/** The only voter pauses until its connections have ended. That is no fault of the holders. */
export async function pauseLeader(scene: AttachScene): Promise<void> {
  const holders = await holdEverywhere(scene);
  const { catalogLeader: leader, world } = scene;
  const pause = pauseFor(scene, leader, world.network.silenceMs + 3000);
  // The answer to the leader's last question is lost too.
  for (const { number } of scene.hosts) world.network.reset(leader.number, number);
  await pause;
  await expectKept(scene, holders);
}

/** A killed holder is replaced at once, and one without power after two election timeouts. */
export async function replaceHolders(scene: AttachScene): Promise<void> {
  const { world } = scene;
  const silenceMs = 2 * timeoutOf(scene);
  await scene.create('kill', 'power');
  await scene.pause(silenceMs);
  for (const kind of ['kill', 'power'] as const) {
    const { leader, one, other } = scene.cast;
    await scene.hold(one, kind);
    // A question covers only the tenures that had begun before it.
    await scene.pause(500);
    const outage = scene.inject(kind, one, 2 * silenceMs);
    await world.sleep(REPLACED_MS + (kind === 'power' ? silenceMs : 0));
    const holding = scene.partsOf(leader).agent.catalog.volumeTenures.get(kind);
    scene.expect(holding?.node === null, `${one.id} is dead, and keeps the volume ${kind}`);
    await scene.hold(other, kind, { wait: true });
    await outage;
    await scene.pause(5000);
  }
}

/** Attaches a volume on each node, beside the volume of `quorlite run`. */
async function holdEverywhere(scene: AttachScene): Promise<Holder[]> {
  const holders = [await scene.runApplication()];
  for (const machine of scene.hosts) {
    await scene.create(machine.id);
    holders.push(await scene.hold(machine, machine.id));
  }
  scene.model.sparesHolders = true;
  // A leader that has just started spares all holders.
  await scene.pause(2 * timeoutOf(scene));
  return holders;
}

async function expectKept(scene: AttachScene, holders: readonly Holder[]): Promise<void> {
  await scene.pause(3 * timeoutOf(scene));
  await scene.expectCommit(...holders);
}

function pauseFor(scene: AttachScene, machine: Machine, forMs: number): Promise<void> {
  const ended = scene.inject('pause', machine, forMs);
  scene.world.network.onPause(must(machine.lifetime, () => `${machine.id} is down`));
  return ended;
}

function timeoutOf({ world }: AttachScene): number {
  return must(world.plan.electionTimeoutMs, () => 'The plan has no election timeout');
}
