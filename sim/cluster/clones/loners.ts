/** Ordinary steps that make several clusters where the operator wants one. */

import type { Machine } from '../machine.ts';
import { runRecover } from '../recover.ts';
import type { Site } from './site.ts';

/** The default peer address, which is also the default id. */
const LOOPBACK = '127.0.0.1:4002';

/** Three nodes have each run alone, and are then told to form a cluster. At most one may serve. */
export async function joinLoners(site: Site): Promise<void> {
  const { world, draw, exits } = site;
  const hasIds = draw.percent(30);
  const machines = ['a', 'b', 'c'].map((id) => newLoner(site, hasIds ? id : LOOPBACK));
  const join = machines.map(({ command }) => command.address);
  for (const machine of machines) {
    const { address } = machine.command;
    if (!hasIds) machine.command = { ...machine.command, address: LOOPBACK };
    machine.start();
    await site.insist(machine, 'list', ({ db }) => db.databases.list());
    await machine.stop();
    machine.command = { address, join, bootstrapExpect: machines.length };
  }
  const serving = new Set<Machine>();
  // A service manager starts those again that have exited.
  for (const machine of [...machines, ...draw.shuffle(machines)]) {
    machine.start();
    await world.sleep(draw.pick([0, 300, 2000]));
    for (const one of machines) if (await site.write(one, -1)) serving.add(one);
  }
  await world.sleep(2000);
  for (const machine of machines) {
    if (machine.lifetime !== null) serving.add(machine);
    else if (!/belongs to.* cluster.*keep both data directories/.test(exits.get(machine) ?? ''))
      world.violate('identity', `a node that ran alone exited with: ${exits.get(machine)}`);
    machine.retire();
  }
  if (serving.size > 1) world.violate('identity', `${serving.size} clusters of one node serve`);
  world.count('nodes joined that ran alone');
}

/** The first node has no `--join`, loses its disk, and starts again. */
export async function replaceFounder(site: Site): Promise<void> {
  const first = newLoner(site, 'a');
  const second = newLoner(site, 'b');
  const others = [second, newLoner(site, 'c')];
  for (const other of others) other.command = { ...other.command, join: [first.command.address] };
  for (const machine of [first, ...others]) {
    machine.start();
    await site.insist(machine, 'list', ({ db }) => db.databases.list());
  }
  await site.world.sleep(2000);
  first.crash('kill');
  first.disk.wipe();
  if (site.draw.percent(70))
    await site.insist(second, 'remove', ({ db }) => db.cluster.remove('a'));
  await site.world.sleep(2000);
  if (site.draw.percent(70)) await startAmongMembers(site, first, others);
  else await startUnseen(site, first, others);
  for (const other of others) await site.insist(other, 'list', ({ db }) => db.databases.list());
  for (const machine of [first, ...others]) machine.retire();
  site.world.count('founders replaced');
}

/** The new cluster stops, and stays stopped without the members until it is separated. */
async function startAmongMembers(
  site: Site,
  first: Machine,
  others: readonly Machine[],
): Promise<void> {
  await expectRefusedStart(site, first);
  await site.expectLine(others, /Another cluster.*--join/);
  const repair = site.cut([first], others);
  first.crash('power');
  await expectRefusedStart(site, first);
  repair();
  await runRecover(site.world, first, { purpose: 'separate', acceptsLoss: false });
  first.start();
  await expectTwoClusters(site, first, others);
}

/** The new cluster may be the one that clients use by the time at which the members find it. */
async function startUnseen(site: Site, first: Machine, others: readonly Machine[]): Promise<void> {
  const repair = site.cut([first], others);
  first.start();
  await site.world.sleep(32_000);
  repair();
  await expectTwoClusters(site, first, others);
}

async function expectRefusedStart({ world, exits }: Site, machine: Machine): Promise<void> {
  exits.delete(machine);
  machine.start();
  const complaint = await world.eventually(10_000, () => {
    const reason = exits.get(machine) ?? 'it still runs';
    return /second cluster.*--join/.test(reason) ? null : `a second cluster: ${reason}`;
  });
  world.violate('identity', complaint);
}

/** Both clusters report the other, and the new one goes on. */
async function expectTwoClusters(
  site: Site,
  first: Machine,
  others: readonly Machine[],
): Promise<void> {
  first.lines.length = 0;
  await site.expectLine([first], /cluster of its own.*--join/);
  await site.expectLine(others, /Another cluster.*--join/);
  await site.world.sleep(2000);
  await site.insist(first, 'list', ({ db }) => db.databases.list());
}

function newLoner(site: Site, id: string): Machine {
  const machine = site.newMachine(id);
  machine.isOffline = true;
  return machine;
}
