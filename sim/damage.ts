/** Simulates corrupted database pages, and an operator who verifies that all nodes match. */
import type { Cluster } from './cluster.ts';
import type { SimulatedNode } from './node.ts';

/**
 * Flips a bit in a database file of `node`. Does nothing unless the node is a voter, because it
 * needs a snapshot from another member to recover.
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

/** Runs a cluster verification through `node`, and checks the result against the known state. */
export function verify(cluster: Cluster, node: SimulatedNode | null, timeoutMs: number): void {
  const client = node?.client ?? null;
  if (node === null || client === null) return;
  const full = cluster.coverage.verifications % 2 === 0;
  // A node that is unavailable both before and after the verification may have responded in
  // between. To detect that, remember each node's process and its number of installed snapshots.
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
