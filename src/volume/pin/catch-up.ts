/**
 * The stored positions of an idle volume can be outdated for good: a tenure may have ended before
 * it stored its last ones, and a load or a restore of the cluster gives a file a new log. A node
 * then proves its state in another way: it has all that the leaders have, twice, with no change.
 */

import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { volumeOfOperation } from '../../cluster/catalog/volume-rules.ts';
import { type Parts, STEP_MS } from '../../cluster/control/parts.ts';
import type { PinnedState } from '../../database/pinned/files.ts';
import { moved } from '../../database/state/failure.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { recordsOf } from '../tables/databases.ts';
import { allowsUse } from '../tables/left-out.ts';

/**
 * Returns a state that the volume has had during the call, with a position for each of `tokens`.
 * Returns null if the volume has changed, or has no consistent state.
 *
 * @throws {QuorliteError} if a database has no leader
 */
export async function caughtUpState(
  parts: Parts,
  volume: string,
  tokens: readonly DatabaseToken[],
): Promise<PinnedState | null> {
  const first = await endsOf(parts, volume, tokens);
  if (first === null) return null;
  const second = await endsOf(parts, volume, tokens);
  return JSON.stringify(first) === JSON.stringify(second) ? first : null;
}

async function endsOf(
  parts: Parts,
  volume: string,
  tokens: readonly DatabaseToken[],
): Promise<PinnedState | null> {
  const { agent } = parts;
  await agent.catchUp(STEP_MS);
  const { catalog } = agent;
  const metadata = agent.named.get(metadataDatabaseOf(volume))?.record;
  const isChanging = catalog.operations.some((one) => volumeOfOperation(catalog, one) === volume);
  if (metadata === undefined || isChanging || catalog.planned.size > 0) return null;
  if (!allowsUse(catalog.leftOut.get(metadata.id), { kind: 'mount' })) return null;
  const records = recordsOf(catalog, volume);
  const positions: Record<DatabaseToken, Index | null> = {};
  for (const token of tokens) {
    const record = records.get(token);
    positions[token] = record === undefined ? null : await endOf(parts, record);
  }
  return { group: metadata.id, index: await endOf(parts, metadata), positions };
}

/** Resolves with the last entry of a database, when this node has all that are committed. */
export async function endOf({ node }: Parts, { id }: DatabaseRecord): Promise<Index> {
  const held = node.held.get(id);
  if (held === undefined) throw moved();
  return await held.use(async (database) => {
    await database.caughtUp(STEP_MS);
    const machine = node.machines.get(id);
    if (machine === undefined) throw moved();
    return machine.changedIndex;
  });
}
