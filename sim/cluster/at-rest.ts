/** What must become true by itself once the faults are repaired and the clients have stopped. */

import type { DatabaseInfo } from '../../src/cluster/local/registry.ts';
import type { Cluster } from './cluster.ts';
import { DATA, type Machine, type Running } from './machine.ts';
import { idsIn } from './rows.ts';
import { SHARED } from './sessions.ts';
import type { States } from './states.ts';

/** How long the cluster may take to repair itself, and to let idle databases sleep. */
const REPAIR_MS = 60_000;

/** The manual lets a node keep so many browsed moments on its disk, each for so long. */
const BROWSED_MOMENTS = 2;
const BROWSED_MS = 300_000;

/**
 * Checks copies, files and sleep without any request. Then uses every database. Give `states` if an
 * application may still run.
 */
export async function checkAtRest(cluster: Cluster, states: States | null = null): Promise<void> {
  const { world } = cluster;
  const moments = world.plan.restores === undefined ? 0 : BROWSED_MOMENTS;
  const files = (): string | null => strayFiles(cluster, moments);
  const sleep = (): string | null => wronglyAwake(cluster, states);
  const looks = { copies: lackingCopy, files, sleep } as const;
  const all = async (): Promise<string | null> =>
    (await lackingCopy(cluster)) ?? files() ?? sleep();
  if ((await world.eventually(REPAIR_MS, all)) !== null)
    for (const name of ['copies', 'files', 'sleep'] as const)
      world.violate(name, await looks[name](cluster));
  if (moments > 0)
    world.violate('files', await world.eventually(BROWSED_MS, () => strayFiles(cluster, 0)));
  for (const { name } of databasesOf(cluster)) await checkUsable(cluster, name);
}

/** The first request goes to one node only, so that no other node wakes the database for it. */
async function checkUsable(cluster: Cluster, name: string): Promise<void> {
  const { world, members } = cluster;
  const draw = world.drawFor(`rest ${name}`);
  const silent = members.filter(({ role }) => role === 'replica' || role === 'standby');
  const machine = draw.pick(silent.length > 0 && draw.percent(70) ? silent : members);
  const read = {
    client: 'check',
    what: `read ${name}`,
    run: ({ db }: Running) => idsIn(db.database(name)),
  };
  const readsFirst = draw.percent(70);
  if (readsFirst) world.violate('available', await cluster.insist(machine, read));
  // A node that finds damage during the comparison has no hash until it has fetched a copy.
  const patienceMs = members.some(({ isCorrupt }) => isCorrupt) ? REPAIR_MS : 0;
  world.violate('equal', await world.eventually(patienceMs, () => unequal(cluster, name)));
}

async function unequal(cluster: Cluster, name: string): Promise<string | null> {
  const answer = await cluster.ask(cluster.members[0] as Machine, {
    client: 'check',
    what: `verify ${name}`,
    run: async ({ node }) =>
      (await node.databases.find(name)).verify({ timeoutMs: 30_000, full: true }),
  });
  const isLost = (id: string): boolean =>
    cluster.machines.some((one) => one.id === id && one.isLost);
  const nodes = answer.kind === 'done' ? answer.value.nodes.filter(({ id }) => !isLost(id)) : [];
  const hashes = nodes.map(({ hash }) => hash);
  return new Set(hashes).size === 1 ? null : `${name}: ${JSON.stringify(answer)}`;
}

function databasesOf({ members }: Cluster): readonly DatabaseInfo[] {
  return members[0]?.running?.node.databases.known() ?? [];
}

/** Every member must have the whole log of every Raft database. Looking at it wakes nothing. */
async function lackingCopy(cluster: Cluster): Promise<string | null> {
  const down = cluster.members.find(
    ({ running }) => running?.node.databases.known()[0] === undefined,
  );
  if (down !== undefined) return `${down.id} is not running, or has no catalog`;
  for (const { name, id, settings, nodes } of databasesOf(cluster)) {
    if (settings.protocol === 'chain') continue;
    const indexes: number[] = [];
    const holders = cluster.members.filter(
      (one) => settings.copies === 0 || nodes.includes(one.id),
    );
    for (const { running } of holders) {
      const { databases } = (running as Running).node;
      const isKnown = databases.known().some((one) => one.id === id);
      indexes.push(isKnown ? (await databases.find(name)).status().appliedIndex : -1);
    }
    if (new Set(indexes).size > 1) return `the members have ${name} up to ${indexes.join(', ')}`;
  }
  return null;
}

/** Each node may have the files of `moments` rebuilt moments. */
function strayFiles(cluster: Cluster, moments: number): string | null {
  for (const { id, disk } of cluster.members) {
    const own = databasesOf(cluster).filter(
      (one) => one.settings.copies === 0 || one.nodes.includes(id),
    );
    const known = new Set([0, ...own.map((one) => one.id)]);
    const paths = [...disk.directories(), ...disk.files()];
    const allowed = paths.filter((path) => path.endsWith('-past.tmp')).slice(0, moments);
    const stray = paths.find((path) => {
      if (allowed.includes(path)) return false;
      const group = new RegExp(`^${DATA}/(?:databases|snapshots)/(\\d+)`).exec(path)?.[1];
      return path.includes('/upload-') || (group !== undefined && !known.has(Number(group)));
    });
    if (stray !== undefined) return `${id} still has ${stray}`;
  }
  return null;
}

/**
 * Only `main` and chains stay in memory, and for an hour the database of an abandoned session. So
 * does one whose old pages a mount needs, because its application has yet to checkpoint its WAL.
 */
function wronglyAwake(cluster: Cluster, states: States | null): string | null {
  const hasSessions = cluster.world.plan.clients?.includes('temporary') === true;
  const kept = hasSessions ? ['main', SHARED] : ['main'];
  const busy = databasesOf(cluster).filter(
    ({ name, settings: { protocol } }) => kept.includes(name) || protocol === 'chain',
  );
  for (const { id, running } of cluster.members) {
    const awake = running?.node.database.status().databasesAwake ?? 0;
    if (running === null || awake <= busy.length) continue;
    const machines = [...(states?.partsOf(running).node.machines.values() ?? [])];
    const allowed = busy.length + machines.filter((one) => !one.oldVersions.isEmpty).length;
    if (awake > allowed) return `${id} has ${awake} databases in memory, not ${allowed}`;
  }
  return null;
}
