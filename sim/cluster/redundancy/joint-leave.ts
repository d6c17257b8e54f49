/** All nodes of a cluster with `--leave-on-stop` get SIGTERM at about the same time. */

import type { Cluster } from '../cluster.ts';
import { Faults } from '../faults.ts';
import type { Machine } from '../machine.ts';
import { append, idsIn } from '../rows.ts';
import { ScriptSteps } from '../scripted/steps.ts';
import { SHARED } from '../sessions.ts';
import type { States } from '../states.ts';
import { setUp } from '../work.ts';

/** The disks are slow for at most this long, which covers both removals. */
const SLOW_MS = 8000;

/** No node reports a failure. After their next start, the nodes are one cluster with all data. */
export async function leaveTogether(cluster: Cluster, states: States): Promise<void> {
  await setUp(cluster);
  const steps = new ScriptSteps(cluster, states, new Faults(cluster));
  const { draw, first, world } = steps;
  const { members } = cluster;
  await steps.insist(first, 'write', ({ db }) => append(db.database(SHARED), 1, false));
  await world.sleep(draw.pick([0, 3000]));
  const spreadMs = draw.pick([5, 500, 3000]);
  const leaving = members.map(async (machine) => {
    await world.sleep(draw.below(spreadMs));
    await leave(steps, machine);
  });
  await Promise.all([...leaving, ...members.map((machine) => stall(steps, machine))]);
  for (const machine of members) machine.start();
  for (const machine of members)
    await steps.insist(machine, 'read', async ({ db }) => {
      const ids = await idsIn(db.database(SHARED));
      if (ids.join() !== '1') world.violate('survival', `${machine.id} reads [${ids.join()}]`);
    });
}

async function leave({ world }: ScriptSteps, machine: Machine): Promise<void> {
  // A removed node may exit by itself before its stop has ended.
  machine.onExit = (): void => {};
  await machine.stop();
  machine.onExit = null;
  for (const line of machine.lines.filter((one) => one.startsWith('Cannot leave')))
    world.violate('available', `${machine.id}: ${line}`);
}

async function stall(steps: ScriptSteps, machine: Machine): Promise<void> {
  const { draw, world } = steps;
  await world.sleep(draw.below(3000));
  await steps.inject('pause', machine, draw.below(1200));
  await steps.inject('slow-disk', machine, draw.below(SLOW_MS));
}
