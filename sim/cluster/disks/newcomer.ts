import type { Supervision } from '../../../src/application/supervisor/supervisor.ts';
import type { Cluster } from '../cluster.ts';
import { isReady } from './clients.ts';
import { offerOf } from './detours.ts';

/** A node joins, and gets only the catalog. It is not ready, answers nothing and starts nothing. */
export async function joinWithoutData(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  // The application of the other nodes has noticed its end by then, and leaves this node alone.
  await world.sleep(200);
  const machine = cluster.add('replica');
  world.starved.add(machine.id);
  await world.sleep(1000);
  const instance = { hasStarted: false };
  const supervision: Supervision = {
    runsEverywhere: true,
    cutOffMs: 10_000,
    stopMs: 500,
    restarts: 0,
    start: () => {
      instance.hasStarted = true;
      return Promise.resolve({ exited: Promise.resolve(0), stop: () => {} });
    },
  };
  void machine.ask(({ node }) =>
    node.application.supervise(supervision, new AbortController().signal),
  );
  await world.sleep(1000);
  const { kind } = await cluster.ask(machine, {
    client: 'check',
    what: 'read the schema',
    run: ({ db }) =>
      db.query('SELECT * FROM sqlite_schema', [], { level: 'none', timeoutMs: 1000 }),
  });
  if (kind === 'done') world.violate('disks', `${machine.id} answers without its data`);
  if (isReady(machine)) world.violate('disks', `${machine.id} is ready without its data`);
  if (instance.hasStarted) world.violate('disks', `${machine.id} runs without its data`);
  world.violate('disks', offerOf(machine));
  world.starved.clear();
  const look = (): string | null =>
    isReady(machine) && instance.hasStarted ? null : `${machine.id} does not begin to serve`;
  world.violate('disks', await world.eventually(30_000, look));
}
