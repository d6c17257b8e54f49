import type { NodeId } from '../../src/base/pure/ids.ts';
import { ReplicatedDatabase } from '../../src/database/requests/replicated-database.ts';
import { NodeHost } from '../../src/replication/host/node-host.ts';
import { CLUSTER_GROUP } from '../../src/replication/host/node-ports.ts';
import type { Cluster } from './cluster.ts';

/** How long a node with a slow catalog takes for one read of it. */
const SLOW_MS = 1500;

/**
 * Lets catalogs lag while their databases work. A node in `world.deaf` misses the catalog's log,
 * and one in `world.slow` reads it late. Returns a function that ends this.
 */
export function delayCatalogs({ world, machines }: Cluster): () => void {
  const onPacket = Reflect.get(NodeHost.prototype, 'onPacket');
  const query = Reflect.get(ReplicatedDatabase.prototype, 'query');
  const later = (id: NodeId, run: () => void): void => {
    const lifetime = machines.find((machine) => machine.id === id)?.lifetime ?? null;
    if (lifetime !== null) world.events.at(lifetime.time + SLOW_MS, lifetime, run);
  };
  NodeHost.prototype.onPacket = function (this: NodeHost, from, packet): void {
    const isCatalog = packet.kind === 'raft' && packet.group === CLUSTER_GROUP;
    const missing = isCatalog ? world.deaf : world.starved;
    if (packet.kind !== 'raft' || !missing.has(this.self.id)) onPacket.call(this, from, packet);
  };
  ReplicatedDatabase.prototype.query = async function (this: ReplicatedDatabase, ...asked) {
    if (world.slow.size === 0) return query.apply(this, asked);
    const { group, nodeId } = this.status();
    if (group === CLUSTER_GROUP && world.slow.has(nodeId))
      await new Promise<void>((resolve) => later(nodeId, resolve));
    return query.apply(this, asked);
  };
  return () => {
    NodeHost.prototype.onPacket = onPacket;
    ReplicatedDatabase.prototype.query = query;
  };
}
