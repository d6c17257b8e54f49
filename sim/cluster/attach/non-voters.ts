/** A replica and a standby do all that a voter does with a volume, and end without a vote. */

import { configIn } from '../../../src/replication/host/groups/hosted-group.ts';
import { recordsOf } from '../../../src/volume/tables/databases.ts';
import { checkAtRest } from '../at-rest.ts';
import type { Machine } from '../machine.ts';
import type { Holder } from './holder.ts';
import { dropAndUndo, fork, restore } from './operator.ts';
import { type AttachScene, valueOf } from './scene.ts';

/** A load waits for no election timeout. The loss of a voter adds elections. */
const RELOAD_MS = { calm: 1000, degraded: 20_000 } as const;

/** The script. */
export async function holdWithoutVote(scene: AttachScene): Promise<void> {
  const guests = scene.hosts.filter(({ role }) => role !== 'voter');
  for (const machine of guests) {
    const volume = machine.role;
    scene.operatorAt = machine;
    await scene.create(volume);
    const holder = valueOf(await scene.attach(machine, volume));
    holder.limits = { commitPages: 12 };
    await reload(scene, holder, RELOAD_MS.calm);
    expectNoVotes(scene, guests);
    const outage = scene.inject('kill', scene.first, 7000);
    await reload(scene, holder, RELOAD_MS.degraded);
    await outage;
    await scene.pause(3000);
    await fork(scene, volume, `${volume}2`);
    await restore(scene, [volume], () => scene.expectCommit(holder));
    await dropAndUndo(scene, volume);
  }
  await checkAtRest(scene.cluster);
  expectNoVotes(scene, guests);
}

/** Makes a commit that is too large for the log. */
export async function reload(scene: AttachScene, holder: Holder, withinMs: number): Promise<void> {
  const { machine, volume } = holder;
  const { agent } = scene.partsOf(machine);
  const groups = (): string =>
    [...recordsOf(agent.catalog, volume).values()].map(({ id }) => id).join();
  const before = groups();
  const isDone = await Promise.race([holder.commit(100_000), scene.world.sleep(withinMs)]);
  if (isDone !== true)
    throw new Error(`A large commit on the ${machine.role} takes over ${withinMs} ms`);
  scene.expect(groups() !== before, 'the commit was no load');
}

function expectNoVotes(scene: AttachScene, guests: readonly Machine[]): void {
  for (const [group, { open, log }] of scene.partsOf(scene.first).node.host.groups.all) {
    const config = open?.group.replica.core.config ?? (log && configIn(log));
    for (const { id } of guests)
      scene.expect(config?.voters.includes(id) !== true, `${id} votes in group ${group}`);
  }
}
