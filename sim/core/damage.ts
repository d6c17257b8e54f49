/** Simulates corrupted database pages, and an operator who verifies that all nodes match. */
import type { Cluster } from './cluster.ts';
import type { SimulatedNode } from './node.ts';

/**
 * Flips a bit in a database file of `node`, but only if the node is a voter. A damaged node needs a
 * snapshot from another member to recover, and a node outside the group would never get one.
 */
export function damagePage(cluster: Cluster, node: SimulatedNode): void {
  const config = cluster.leader()?.watched.core?.config;
  if (config === undefined || !config.voters.includes(node.id)) return;
  const hit = node.disk.damage('bit-flip', (path) => path.includes('/databases/'));
  cluster.trace(node.number, 'bf', hit ?? 'no data to corrupt');
  if (hit === null) return;
  cluster.count('pagesDamaged');
  const participant = node.participants.find(({ group }) =>
    hit.includes(`/databases/${group.id}/`),
  );
  if (participant === undefined) return;
  participant.watched.hasCorruptPage = true;
  participant.machine?.forgetPages();
}

/**
 * Asks `node` to compare the data of all nodes, as an operator would. Checks the reported result
 * against the simulator's own record of each node's data.
 */
export function verify(cluster: Cluster, node: SimulatedNode | null, timeoutMs: number): void {
  const client = node?.client ?? null;
  if (node === null || client === null) return;
  const full = cluster.coverage.verifications % 2 === 0;
  // A node must report no result if it was down or damaged during the whole verification.
  // `stateOf` detects a node that may have recovered for part of that time: its value changes
  // whenever the node restarts or installs a snapshot.
  const stateOf = ({ watched }: SimulatedNode): string => `${watched.lifetime}/${watched.replaced}`;
  const before = new Map(cluster.nodes.map((one) => [one.id, stateOf(one)]));
  const down = cluster.nodes.filter(isSilent);
  client.verify(
    { timeoutMs, full },
    {
      resolve: (verified) => {
        const silent = down.filter((one) => isSilent(one) && stateOf(one) === before.get(one.id));
        cluster.main.comparisons.require(verified, full, new Set(silent.map(({ id }) => id)));
        cluster.count('verifications');
        if (verified.nodes.some(({ hash }) => hash === null)) cluster.count('verificationsPartial');
        cluster.trace(node.number, 'vf', `${full ? 'contents' : 'digests'} at ${verified.index}`);
      },
      reject: (error) => {
        cluster.trace(node.number, 'vf', error.message);
      },
    },
  );
}

/** Whether a node is down or damaged, and therefore cannot report its state. */
function isSilent({ lifetime, watched }: SimulatedNode): boolean {
  return lifetime === null || watched.damaged;
}
