/** A machine lives, but stalls whenever its pods start. The election timeout is one second. */

import { must } from '../../../src/base/pure/assert.ts';
import { REPRIEVE_MS } from '../../../src/cluster/control/reprieves.ts';
import { SOON_MS } from '../attach/scene.ts';
import type { Machine } from '../machine.ts';
import type { FailoverScene } from './scene.ts';

/** The longer stalls also end the machine's connections. */
const STALLS_MS = [3200, 4500, 7000];

/** The pods of a dead machine run elsewhere within these times. */
const FAILOVER_MS = { usual: 9000, reprieved: 20_000 };

/** Only the first stall costs the pods, also under new leaders. A real death is still noticed. */
export async function starveMachine(scene: FailoverScene): Promise<void> {
  const { draw, plane } = scene;
  const victim = draw.pick(scene.hosts.filter((machine) => machine !== scene.catalogLeader));
  const others = scene.hosts.filter((machine) => machine !== victim);
  await scene.deploy(victim, 'plain', 'plain');
  for (const { id } of others) plane.setCordoned(id, true);
  scene.promises.troubled = [victim.id];
  await stall(scene, victim, 4500);
  scene.expect(
    plane.workloads.every((workload) => plane.countOf(workload) > 1),
    'the first stall has caused no verdict',
  );
  scene.promises.troubled = [];
  for (const stallMs of draw.shuffle(STALLS_MS)) {
    await changeLeader(scene);
    await stall(scene, victim, stallMs);
  }
  for (const { id } of others) plane.setCordoned(id, false);
  const hasRecovered = draw.percent(30);
  if (hasRecovered) await scene.world.sleep(REPRIEVE_MS);
  scene.promises.troubled = [victim.id];
  scene.kubeletOf(victim).powerOff();
  await scene.expectRunning(hasRecovered ? FAILOVER_MS.usual : FAILOVER_MS.reprieved, victim);
}

/** A machine that has really died gets no reprieve, so its next death costs no more time. */
export async function dieTwice(scene: FailoverScene): Promise<void> {
  const victim = scene.cast.one;
  scene.promises.troubled = [victim.id];
  for (let round = 0; round < 2; round++) {
    await scene.deploy(victim, 'plain');
    scene.kubeletOf(victim).powerOff();
    await scene.expectRunning(FAILOVER_MS.usual, victim);
    victim.start();
    await scene.expectHealthy();
  }
}

async function stall(scene: FailoverScene, machine: Machine, forMs: number): Promise<void> {
  const ended = scene.inject('pause', machine, forMs);
  scene.world.network.onPause(must(machine.lifetime, () => `${machine.id} is down`));
  await ended;
  await scene.pause(3000);
  await scene.expectHealthy();
  await scene.expectRunning(SOON_MS);
}

/** The pause is too short for a verdict, and mostly long enough for an election. */
async function changeLeader(scene: FailoverScene): Promise<void> {
  await scene.inject('pause', scene.catalogLeader, 1800);
  await scene.pause(2000);
}
