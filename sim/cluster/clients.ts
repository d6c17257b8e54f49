/** The clients that work in the stories of `work.ts`. */

import { Application } from './application.ts';
import type { Cluster } from './cluster.ts';
import { Connection } from './connection.ts';
import { Ledger } from './ledger.ts';
import { Limits } from './limits.ts';
import { Bulk } from './memory/bulk.ts';
import { Migrations } from './migrations.ts';
import { Names } from './names.ts';
import { Past } from './past.ts';
import { Recorded } from './recorded.ts';
import { ClientReplicas } from './replicas.ts';
import { Session, SHARED } from './sessions.ts';
import type { States } from './states.ts';
import { Swaps } from './swaps.ts';
import { Operator } from './teams/operator.ts';
import { Wanderer } from './teams/wanderer.ts';
import { TemporaryTables } from './temporary-tables.ts';
import { UserChanges } from './users.ts';
import { VolumeApplication } from './volume/application.ts';
import type { Workload } from './workload.ts';

/** The databases whose changes are recorded. */
export const RECORDED: readonly string[] = ['main', 'log1', 'log2'];

type ClientsByKind = Readonly<Record<string, () => Workload | Workload[]>>;

/** Creates the clients that the plan names, or all. */
export function clientsOf(cluster: Cluster, states: States): Workload[] {
  const { plan } = cluster.world;
  if (plan.volume !== undefined) return [new VolumeApplication(cluster, plan.volume)];
  if (plan.hasOperator) return [new Application(cluster)];
  const kinds = (plan.teams === undefined ? usualClients : clientsOfTeams)(cluster, states);
  return (plan.clients ?? Object.keys(kinds)).flatMap((kind) => {
    const create = kinds[kind];
    if (create !== undefined) return create();
    throw new Error(`This story has no client "${kind}". Use ${Object.keys(kinds).join(', ')}`);
  });
}

function usualClients(cluster: Cluster, states: States): ClientsByKind {
  return {
    'fast-names': () => new Names(cluster, { names: ['a1', 'a2', 'a3'], pace: 0.5 }),
    names: () => new Names(cluster, { names: ['b1', 'b2', 'b3'], pace: 3 }),
    'in-place': () => new Names(cluster, { names: ['c1'], pace: 6, isInPlace: true }),
    scripts: () =>
      new Names(cluster, { names: ['d1'], pace: 12, isInPlace: true, hasScripts: true }),
    recorded: () => RECORDED.map((name) => new Recorded(cluster, name)),
    swaps: () => new Swaps(cluster),
    limits: () => new Limits(cluster),
    sessions: () => ['session1', 'session2'].map((client) => new Session(cluster, client)),
    ledger: () => new Ledger(cluster),
    connection: () => new Connection(cluster),
    application: () => (cluster.world.plan.application === null ? [] : new Application(cluster)),
    migrations: () => new Migrations(cluster),
    users: () => new UserChanges(cluster),
    past: () => new Past(cluster, states),
    replicas: () => new ClientReplicas(cluster, states),
    bulk: () => (cluster.world.plan.clients?.includes('bulk') === true ? new Bulk(cluster) : []),
    // Each of their reads writes a log entry, so they work only in a story that names them.
    temporary: () =>
      cluster.world.plan.clients?.includes('temporary') === true
        ? ['temporary1', 'temporary2'].map((client) => new TemporaryTables(cluster, client))
        : [],
  };
}

/** Fewer clients, because these runs have more nodes. */
function clientsOfTeams(cluster: Cluster, states: States): ClientsByKind {
  return {
    names: () => new Names(cluster, { names: ['b1', 'b2', 'b3'], pace: 3 }),
    scripts: () =>
      new Names(cluster, { names: ['d1'], pace: 12, isInPlace: true, hasScripts: true }),
    recorded: () => RECORDED.slice(1).map((name) => new Recorded(cluster, name)),
    sessions: () => new Session(cluster, 'session1'),
    ledger: () => new Ledger(cluster),
    connection: () => new Connection(cluster),
    past: () => new Past(cluster, states),
    replicas: () => new ClientReplicas(cluster, states),
    wanderer: () => new Wanderer(cluster),
    operator: () => new Operator(cluster, [SHARED, ...RECORDED.slice(1)]),
  };
}
