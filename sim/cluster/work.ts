/** The script of most stories: clients work under faults, and all is checked at rest. */

import { checkArchive } from './archived.ts';
import { checkAtRest } from './at-rest.ts';
import { Audit } from './audit.ts';
import { clientsOf, RECORDED } from './clients.ts';
import type { Cluster } from './cluster.ts';
import { PAIR_TABLE } from './connection.ts';
import { Faults } from './faults.ts';
import { checkHistories } from './histories.ts';
import { LEDGER_TABLE } from './ledger.ts';
import { LIMITED } from './limits.ts';
import type { Machine, Running } from './machine.ts';
import { MIGRATED } from './migrations.ts';
import type { Plan } from './plan.ts';
import { ScriptSteps } from './scripted/steps.ts';
import { SESSION_TABLES, SHARED } from './sessions.ts';
import type { States } from './states.ts';
import { checkPlaced } from './teams/placed.ts';
import { WANDERER, WANDERER_SETTINGS } from './teams/wanderer.ts';

/** Aims faults while the clients work. The work ends when it resolves. */
export type FaultScript = (steps: ScriptSteps) => Promise<void>;

/** Lets the clients of the plan work under its faults and those of `script`. Then checks all. */
export async function tellWork(
  cluster: Cluster,
  states: States,
  script?: FaultScript,
): Promise<void> {
  const { world } = cluster;
  await setUp(cluster);
  const faults = new Faults(cluster);
  const audit = new Audit(cluster, states);
  const workloads = [...clientsOf(cluster, states), audit];
  const working = Promise.all(workloads.map((workload) => workload.run()));
  if (script === undefined) await world.sleep(world.plan.workMs);
  else await script(new ScriptSteps(cluster, states, faults));
  world.isWorking = false;
  world.note('run', 'the faults end');
  await Promise.all([faults.repairAll(), working]);
  if (world.plan.teams !== undefined) await checkPlaced(cluster, states);
  await checkAtRest(cluster, states);
  if (world.phases.length > 0)
    world.violate('available', `still under way: ${world.phases.join()}`);
  for (const workload of workloads) await workload.check();
  await checkHistories(cluster, states);
  await checkArchive(cluster, states, audit);
}

/** Waits for the cluster to form, and creates what the workloads need. */
export async function setUp(cluster: Cluster): Promise<void> {
  const insist = async (
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> => {
    const complaint = await cluster.insist(machine, { client: 'setup', what, run });
    if (complaint !== null) throw new Error(complaint);
  };
  for (const machine of cluster.machines)
    await insist(machine, 'list', ({ db }) => db.databases.list());
  const first = cluster.machines[0] as Machine;
  await insist(first, 'add root', ({ db }) => db.users.add('*', { perms: ['all'] }));
  if (cluster.world.plan.volume !== undefined) return;
  for (const name of databasesOf(cluster.world.plan))
    await insist(first, `create ${name}`, ({ db }) => db.databases.create(name));
  await insist(first, 'create tables', ({ db }) =>
    db.database(SHARED).batch([SESSION_TABLES, LEDGER_TABLE, PAIR_TABLE]),
  );
  if (cluster.world.plan.teams === undefined) return;
  await insist(first, `create ${WANDERER}`, ({ db }) =>
    db.databases.create(WANDERER, WANDERER_SETTINGS),
  );
  await insist(first, 'create its table', ({ db }) => db.database(WANDERER).execute(LEDGER_TABLE));
}

/** Each database costs time, so a story with few clients has only theirs. Teams need several. */
function databasesOf({ clients, teams }: Plan): string[] {
  const own = Object.entries({
    recorded: RECORDED.slice(1),
    limits: [LIMITED],
    migrations: [MIGRATED],
  });
  const used = own.filter(([kind]) => teams !== undefined || clients?.includes(kind) !== false);
  return [...used.flatMap(([, names]) => names), SHARED];
}
