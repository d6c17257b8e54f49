import { must } from '../../../base/pure/assert.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { MAIN } from '../../../cluster/catalog/names.ts';
import type { DatabaseRegistry } from '../../../cluster/local/registry.ts';
import type { Database } from '../../../database/requests/database.ts';
import { NO_BOUNDS } from '../../../database/requests/request.ts';
import { decodeWork } from '../../../sqlite/request/decode.ts';
import type { Shards } from './shards.ts';

/** Timeout of one cluster operation. */
export const STEP_MS = 10_000;

/** Timeout of a write. It is long because a write may wait for another node's large transaction. */
const WRITE_MS = 30_000;

/** The name of a shard's database. */
export function shardName(shard: number): string {
  return shard === 0 ? MAIN : `shard-${shard + 1}`;
}

/** The names of the shards that exist, in order. */
export function shardNames(databases: DatabaseRegistry): readonly string[] {
  const known = new Set(databases.known().map(({ name }) => name));
  const names: string[] = [];
  while (known.has(shardName(names.length))) names.push(shardName(names.length));
  return names;
}

/** Creates shards until there are `count`. Other nodes may do the same meanwhile. */
export async function createShards(databases: DatabaseRegistry, count: number): Promise<void> {
  if (shardNames(databases).length < count) await databases.list(STEP_MS);
  for (let shard = shardNames(databases).length; shard < count; shard++) {
    await databases.create(shardName(shard), STEP_MS, { copies: 0 }).catch((error: unknown) => {
      if (!(error instanceof QuorliteError && error.code === 'name-taken')) throw error;
    });
    // Wait until the local catalog has the shard, whichever node created it.
    await databases.list(STEP_MS);
  }
}

/**
 * Returns a `Shards` implementation that uses the local node. Its `open` method creates shards
 * until there are at least `count`, and configures each to deliver its changes to `sink`.
 */
export function nodeShards(
  databases: DatabaseRegistry,
  { count, sink }: { readonly count: number; readonly sink: string | null },
): Shards {
  /**
   * The database id of each shard when `open` was last called. If a shard's id has changed since,
   * its database was replaced. Log indexes from the old database do not apply to the new one.
   */
  let groups: readonly number[] = [];
  const find = async (shard: number): Promise<Database> => {
    const database = await databases.find(shardName(shard));
    if (infoOf(shard)?.id === groups[shard]) return database;
    throw new QuorliteError('moved', `The database ${shardName(shard)} was replaced`);
  };
  const infoOf = (shard: number) => databases.known().find(({ name }) => name === shardName(shard));
  const decode = (work: Uint8Array) => must(decodeWork(work), () => 'Malformed request');
  return {
    async open() {
      await createShards(databases, count);
      const found = shardNames(databases).flatMap((_, shard) => infoOf(shard) ?? []);
      for (const [shard, { id, name, settings }] of found.entries()) {
        if (id === groups[shard]) continue;
        // Each shard rotates the file that it writes its changes to, so shards cannot share a file.
        const url = shard > 0 && sink?.startsWith('file:') === true ? `${sink}.${name}` : sink;
        if (!settings.changes) await databases.configure(name, { changes: true }, STEP_MS);
        if (url !== null && settings.sinks['sidecar']?.url !== url)
          await databases.configure(name, { sinks: { sidecar: { url } } }, STEP_MS);
      }
      groups = found.map(({ id }) => id);
      const { clusterId } = databases.main.status();
      return groups.map((id) => `${clusterId}/${id}`);
    },
    async members() {
      const nodes = await databases.main.nodes(0);
      return nodes
        .map(({ id, version }) => ({ id, version }))
        .sort((a, b) => (a.id < b.id ? -1 : 1));
    },
    async execute({ shard, work, transaction, mayStayOpen }) {
      const request = { work: decode(work), timeoutMs: WRITE_MS, forward: true, mayStayOpen };
      return (await find(shard)).execute(
        transaction === null ? request : { ...request, transaction },
      );
    },
    async query({ shard, work }) {
      const request = { ...NO_BOUNDS, work: decode(work), timeoutMs: STEP_MS, forward: true };
      return (await find(shard)).query({ ...request, level: 'linearizable' });
    },
    async changes({ shard, after, waits = false }) {
      return (await find(shard)).changes({ after, timeoutMs: waits ? STEP_MS : 0, isStored: true });
    },
    async abandon({ shard, transaction }) {
      (await find(shard)).abandon(transaction);
    },
  };
}
