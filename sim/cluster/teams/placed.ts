/**
 * The manual's promise for the setting `copies`: after the faults, and without a command, every
 * database has that many copies, on nodes that are not drained, in different zones where possible.
 */

import type { PlacementReport } from '../../../src/base/pure/placement.ts';
import type { DatabaseInfo } from '../../../src/cluster/local/registry.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import type { States } from '../states.ts';

/** How long the cluster may take. */
const REPAIR_MS = 90_000;

/** Waits for all moves, and checks where the databases are. */
export async function checkPlaced(cluster: Cluster, states: States): Promise<void> {
  const { world } = cluster;
  world.violate('placement', await world.eventually(REPAIR_MS, () => misplaced(cluster)));
  world.violate('placement', await world.eventually(REPAIR_MS, () => wrongVoters(cluster, states)));
  world.violate('placement', await refusedDrain(cluster));
  world.count('placements judged');
}

async function misplaced(cluster: Cluster): Promise<string | null> {
  const answer = await cluster.ask(cluster.members[0] as Machine, {
    client: 'check',
    what: 'placement',
    run: async ({ node: { databases } }) => ({
      report: await databases.placement.report(),
      all: await databases.list(10_000),
    }),
  });
  if (answer.kind !== 'done') return `no report: ${JSON.stringify(answer)}`;
  const { report, all } = answer.value;
  const placed = all.filter(({ settings }) => settings.copies > 0);
  const [complaint = null] = placed.flatMap((info) => complaintAbout(cluster, info, report) ?? []);
  if (complaint !== null || report.remaining === 0) return complaint;
  return `databases still move: ${JSON.stringify(report)}`;
}

function complaintAbout(
  { members }: Cluster,
  { name, nodes, settings: { copies }, movingTo }: DatabaseInfo,
  report: PlacementReport,
): string | null {
  const drained = report.nodes.filter(({ state }) => state === 'drained').map(({ id }) => id);
  const suited = members.filter(
    ({ id, role }) => (role === 'voter' || role === 'standby') && !drained.includes(id),
  );
  const holders = suited.filter(({ id }) => nodes.includes(id));
  const zonesOf = (some: readonly Machine[]): number => new Set(some.map(({ zone }) => zone)).size;
  const where = `${name} is on ${nodes.join()} (${report.problems.join('; ')})`;
  if (movingTo !== undefined) return `${where}, and moves to ${movingTo.join()}`;
  if (holders.length < Math.min(copies, suited.length) || nodes.length > copies)
    return `${where}, but needs ${copies} of ${suited.map(({ id }) => id).join()}`;
  return zonesOf(holders) < Math.min(copies, zonesOf(suited)) ? `${where}, in too few zones` : null;
}

/** With a node to spare for the largest team, a dry run must allow the drain of any node. */
async function refusedDrain(cluster: Cluster): Promise<string | null> {
  const answer = await cluster.ask(cluster.members[0] as Machine, {
    client: 'check',
    what: 'drain each node in a dry run',
    run: async ({ node: { databases } }) => {
      const { nodes, teams } = await databases.placement.report();
      const ready = nodes.filter(({ state }) => state === 'ready');
      if (teams.some(({ copies }) => copies >= ready.length)) return;
      for (const { id } of ready) await databases.placement.drain(id, { dryRun: true });
      cluster.world.count('dry runs of drains judged');
    },
  });
  return answer.kind === 'done' ? null : `a drain is refused: ${JSON.stringify(answer)}`;
}

/** With more than five nodes that can vote, five of those that are left vote in the catalog. */
function wrongVoters({ members, machines }: Cluster, states: States): string | null {
  const { running } = members[0] as Machine;
  if (running === null) return 'the first node is down';
  const { node, agent } = states.partsOf(running);
  const mayVote = ({ role, isDismissed }: Machine): boolean =>
    !isDismissed && (role === 'voter' || role === 'witness');
  if (agent.catalog.teams.size === 0 || machines.filter(mayVote).length <= 5) return null;
  const { voters } = node.host.config;
  const running5 = members.filter(({ id }) => voters.includes(id)).length;
  const isRight = voters.length === 5 && running5 >= Math.min(5, members.filter(mayVote).length);
  return isRight ? null : `the catalog has the voters ${voters.join()}`;
}
