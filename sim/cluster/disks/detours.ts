/** Requests for which a node chooses another one. None may fail because that one is sick. */

import type { Machine } from '../machine.ts';
import type { DiskClients } from './clients.ts';

/** A node outside a chain asks a random member, so it takes several reads to meet each. */
const CHAIN_READS = 5;

/** Creates databases that will have the sick node in each awkward place. */
export async function prepareDetours(clients: DiskClients, sick: Machine): Promise<void> {
  const { members, world } = clients.cluster;
  const { id: well } = clients.wellBeside(sick);
  if (world.plan.hasChains) {
    // These chains are too short to let it go.
    await clients.create('chain-head', { protocol: 'chain', chain: { order: [sick.id, well] } });
    await clients.create('chain-tail', { protocol: 'chain', chain: { order: [well, sick.id] } });
  }
  await clients.create('doomed', {});
  if (members.length > 3) await prepareRelays(clients, sick);
}

/** Call it once the node is sick. */
export async function expectDetours(clients: DiskClients, sick: Machine): Promise<void> {
  const { members, world } = clients.cluster;
  const well = clients.wellBeside(sick);
  if (world.plan.hasChains) await expectChains(clients, sick);
  if (members.length > 3) await expectRelays(clients, sick);
  // A drop asks all nodes to keep its undo.
  await clients.expectDone(well, 'drop', ({ db }) => db.databases.drop('doomed'));
  await clients.expectUse(sick, 'main');
  world.violate('disks', offerOf(sick));
}

/** Complains if a node tells the others that it could take the application over. */
export function offerOf({ id, running }: Machine): string | null {
  return running?.node.application.instance?.obstacle === null ? `${id} offers to take over` : null;
}

async function expectChains(clients: DiskClients, sick: Machine): Promise<void> {
  for (const name of ['chain-head', 'chain-tail']) {
    for (const machine of clients.cluster.members)
      for (let count = 0; count < CHAIN_READS; count++)
        await clients.expectQuick(machine, `read ${name}`, (one) => clients.read(one, name));
    // A write waits for a member that crawls.
    if (sick.disk.condition.slowFactor > 1)
      await clients.expectDone(clients.wellBeside(sick), `write ${name}`, (one) =>
        clients.append(one, name),
      );
  }
}

/** The sick node has a copy, and is the last leader that the node without one has heard of. */
async function prepareRelays(clients: DiskClients, sick: Machine): Promise<void> {
  const { members, world } = clients.cluster;
  const asker = clients.wellBeside(sick);
  const team = members.filter((one) => one !== asker).map(({ id }) => id);
  await clients.create('relayed', { copies: 3 });
  await clients.expectDone(asker, 'move', ({ node }) =>
    node.databases.placement.move('relayed', team),
  );
  const look = (): string | null => {
    const known = asker.running?.node.databases.knownAs('relayed');
    return known?.nodes.includes(asker.id) === false && !known.movingTo
      ? null
      : 'a move does not end';
  };
  world.violate('disks', await world.eventually(30_000, look));
  await clients.expectDone(asker, 'transfer', async ({ node }) =>
    (await node.databases.find('relayed')).transferLeadership(sick.id, 10_000),
  );
}

async function expectRelays(clients: DiskClients, sick: Machine): Promise<void> {
  const asker = clients.wellBeside(sick);
  await clients.expectQuick(asker, 'catch up', async ({ node }) =>
    (await node.databases.find('relayed')).caughtUp(2000),
  );
  await clients.expectUse(asker, 'relayed');
  // No node has that many, so the question may go to each.
  for (const name of ['relayed', 'busy'])
    await clients.expectDone(asker, `list the commits of ${name}`, ({ db }) =>
      db.databases.history(name, { limit: 1000 }),
    );
}
