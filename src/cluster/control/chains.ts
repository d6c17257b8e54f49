import { type ChainPolicy, type ChainView, DEFAULT_POLICY } from '../../base/pure/chain-policy.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { idsOf, type Layout } from '../../replication/chain/layout.ts';
import { holdsData, parseZone, place } from '../../replication/chain/placement.ts';
import type { ChainRecord } from '../../replication/host/chains/record.ts';
import type { Member } from '../../replication/raft/config.ts';
import type { Change } from '../catalog/ask.ts';
import type { Catalog } from '../catalog/records.ts';
import type { CatalogTable } from '../catalog/table.ts';

/** Timeout for storing chain layouts. It is short because a layout quickly becomes outdated. */
const SAVE_MS = 2000;

const SCHEMA = 'CREATE TABLE IF NOT EXISTS chains (id INTEGER PRIMARY KEY, layout TEXT NOT NULL)';
const SAVE = `INSERT INTO chains VALUES (?, ?) ON CONFLICT DO UPDATE SET layout = excluded.layout
              WHERE layout ->> 'revision' = (excluded.layout ->> 'revision') - 1`;
const PRUNE = 'DELETE FROM chains WHERE id NOT IN (SELECT id FROM databases)';

/** Returns the databases that use chain replication, each with its layout. */
export function chainsOf({ chains, layouts }: Catalog): ReadonlyMap<GroupId, ChainRecord> {
  return new Map(
    chains.values().map(({ id, settings, maker }) => {
      const policy = { ...DEFAULT_POLICY, ...settings.chain };
      return [id, { layout: layouts.get(id) ?? null, maker, policy }];
    }),
  );
}

/**
 * Stores the layouts (ordered member lists) of replication chains in the catalog. To reject
 * outdated updates, a layout is stored over an existing one only if its revision number is exactly
 * one higher.
 */
export async function saveLayouts(
  table: CatalogTable,
  layouts: ReadonlyMap<GroupId, Layout>,
): Promise<void> {
  const saves = [...layouts].map(([id, one]): Change => [SAVE, BigInt(id), JSON.stringify(one)]);
  await table.change([[SCHEMA], ...saves, [PRUNE]], SAVE_MS);
}

/** Converts a chain's layout to the form that is shown to clients. */
export function viewOf(
  { epoch, order, joining, minimum }: Layout,
  coordinator: NodeId | null,
): ChainView {
  return { epoch, order: idsOf(order), joining: idsOf(joining), minimum, coordinator };
}

/**
 * Checks the nodes, zones and epoch (membership version) in a replication chain's settings.
 *
 * @throws {QuorliteError} `invalid-request` if a node or zone is unknown, or the epoch is not
 *   current
 */
export function checkNames(
  { order = [], zones = [], restartEpoch = 0 }: Partial<ChainPolicy>,
  cluster: readonly Member[],
  layout: Layout | null,
): void {
  const nodes = cluster.filter(holdsData);
  const known = nodes.map(({ zone }) => zone);
  for (const id of order) checkName('node', id, idsOf(nodes));
  for (const zone of zones) checkName('zone', parseZone(zone).name, known);
  if (restartEpoch !== 0 && restartEpoch !== layout?.epoch)
    throw refusal(
      "to restart the replication chain, set restartEpoch to the chain's current epoch " +
        `(the version number of its member list), which is ${layout?.epoch ?? 0}`,
    );
}

/**
 * Checks that the cluster has enough eligible nodes for the minimum replication chain length that
 * `given` requires.
 *
 * @throws {QuorliteError} `invalid-request` if it has too few
 */
export function checkMinimum(given: Partial<ChainPolicy>, cluster: readonly Member[]): void {
  const policy = { ...DEFAULT_POLICY, ...given };
  const nodes = cluster.filter(holdsData);
  // The policy may say how many zones the replication chain spans, without naming them. Any zone
  // could then be chosen. So count the nodes of all zones, which gives an upper bound for the
  // chain's length.
  const isChosen = policy.zones.length === 0 && policy.zoneCount > 0;
  const widest = isChosen ? { ...policy, zoneCount: nodes.length } : policy;
  const { length } = place(widest, { key: '', nodes, healthy: nodes, members: [] });
  if (length < policy.minimum)
    throw refusal(
      `the replication chain needs at least ${policy.minimum} members, ` +
        `but its settings and the available nodes allow only ${length}`,
    );
}

function checkName(kind: string, name: string, names: readonly string[]): void {
  if (names.includes(name)) return;
  const list = [...new Set(names)].map((one) => `"${one}"`).join(', ');
  throw refusal(`there is no ${kind} "${name}" that can hold data; choose from ${list}`);
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot set up the replication chain: ${reason}`);
}
