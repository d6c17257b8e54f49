import type { Cluster } from '../cluster.ts';
import type { Machine, Running } from '../machine.ts';
import { idsIn } from '../rows.ts';

/** Returns the databases that the catalog places on other nodes than `machine`. */
export function namesElsewhere({ id, running }: Machine): string[] {
  const all = running?.node.databases.known() ?? [];
  return all.filter(({ nodes }) => !nodes.includes(id)).map(({ name }) => name);
}

/**
 * After `quorlite recover`, the databases that were elsewhere must be refused, and must not seem
 * empty. The operator then drops them. Reading the others is left to the caller.
 */
export async function dropMissing(
  cluster: Cluster,
  machine: Machine,
  names: readonly string[],
): Promise<void> {
  const { world } = cluster;
  const client = 'operator';
  const list = { client, what: 'list', run: ({ db }: Running) => db.databases.list() };
  world.violate('available', await cluster.insist(machine, list));
  for (const name of names) {
    const read = {
      client,
      what: `read ${name}`,
      run: ({ db }: Running) => idsIn(db.database(name)),
    };
    const answer = await cluster.ask(machine, read);
    if (answer.kind !== 'refused' || answer.code !== 'no-data')
      world.violate('placement', `${name} was not recovered, but gives ${JSON.stringify(answer)}`);
    const run = ({ db }: Running): Promise<void> => db.databases.drop(name, { force: true });
    world.violate(
      'available',
      await cluster.insist(machine, { client, what: `drop ${name}`, run }),
    );
    world.count('databases missing after a recovery');
  }
}
