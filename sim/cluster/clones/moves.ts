/** Nodes of production really move, or go back to a snapshot. None of them may exit. */

import { imageOf, type Site, writeImage } from './site.ts';

/** Starts one, two or all nodes at new addresses, or at each other's. */
export async function moveNodes(site: Site): Promise<void> {
  const { cluster, world, draw } = site;
  const moved = draw.shuffle(cluster.members).slice(0, draw.pick([1, 2, 3]));
  const free = moved.map(({ command }) => command.address).reverse();
  const swaps = moved.length === 2 && draw.percent(50);
  for (const machine of moved) {
    // After a loss of power, the connections of the old process linger.
    const how = draw.pick(['stop', 'kill', 'power'] as const);
    if (how === 'stop') await machine.stop();
    else machine.crash(how);
    const address = (swaps ? free.shift() : undefined) ?? site.newAddress();
    machine.command = { ...machine.command, address };
  }
  const named = [cluster.members, moved, ...(moved.length < 3 ? [[], null] : [])];
  const join = draw.pick(named)?.map(({ command }) => command.address);
  world.note('operator', `moves ${moved.length} nodes, which name ${join?.join() ?? 'the same'}`);
  world.count(swaps ? 'addresses swapped' : `moves of ${moved.length} nodes`);
  for (const machine of moved) {
    if (join !== undefined) machine.command = { ...machine.command, join };
    machine.start();
    await world.sleep(draw.pick([0, 0, 300, 4000]));
  }
}

/** Restores a snapshot of one node's disk. That node and its peers must name what happened. */
export async function restoreSnapshot(site: Site): Promise<void> {
  const { cluster, world, draw } = site;
  const machine = cluster.any(draw);
  const others = cluster.members.filter((one) => one !== machine);
  const image = imageOf(machine);
  await world.sleep(4000);
  machine.crash('kill');
  // The other two must first have all that the node has acknowledged, and be past its last term.
  for (const other of others)
    await site.insist(other, 'insert', ({ db }) => db.execute('INSERT INTO t VALUES (0)'));
  writeImage(machine.disk, image);
  world.wentBack.add(machine.id);
  for (const { lines } of cluster.members) lines.length = 0;
  machine.start();
  await site.expectLine(others, /went back in time/);
  await site.expectLine([machine], /went back in time/);
  world.count('snapshots restored');
}
