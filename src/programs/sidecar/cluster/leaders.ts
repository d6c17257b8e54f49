import type { NodeId } from '../../../base/pure/ids.ts';
import type { DatabaseRegistry } from '../../../cluster/local/registry.ts';
import { shardNames, STEP_MS } from './node-shards.ts';

/** Returns the leader of each shard as known to this node, or null for a shard without one. */
export async function leadersOf(databases: DatabaseRegistry): Promise<readonly (NodeId | null)[]> {
  const shards = await Promise.all(shardNames(databases).map((name) => databases.find(name)));
  return shards.map((shard) => shard.leader()?.id ?? null);
}

/** Returns the reachable voters, sorted by id. */
export async function candidatesOf(databases: DatabaseRegistry): Promise<readonly NodeId[]> {
  const nodes = await databases.main.nodes(0);
  return nodes.flatMap(({ id, voter, reachable }) => (voter && reachable ? [id] : [])).sort();
}

/**
 * Moves the leadership of each shard to the node named in the shard's `shardLeader` setting. Shards
 * without that setting are assigned to the nodes round-robin. If `from` is given, only the shards
 * that node `from` currently leads are moved.
 */
export async function spreadLeaders(databases: DatabaseRegistry, from?: NodeId): Promise<void> {
  const names = shardNames(databases);
  const candidates = await candidatesOf(databases);
  const chosen = new Map(
    databases.known().map(({ name, settings }) => [name, settings.shardLeader]),
  );
  const moves = names.map(async (name, at) => {
    const shard = await databases.find(name);
    const leader = shard.leader()?.id;
    const usual = names.length > 1 ? candidates[at % candidates.length] : undefined;
    const wanted = candidates.find((id) => id === chosen.get(name)) ?? usual;
    if (wanted !== undefined && wanted !== leader && (from ?? leader) === leader)
      await shard.transferLeadership(wanted, STEP_MS);
  });
  await Promise.all(moves);
}
