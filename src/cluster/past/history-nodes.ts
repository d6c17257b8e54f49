/** Which nodes should have the past of a group. Nothing here does I/O. */

import type { GroupId, Incarnation } from '../../base/pure/ids.ts';
import type { Member } from '../../replication/raft/config.ts';
import { mayKeepCopies } from '../catalog/placement/landscape.ts';
import { mayHave } from '../catalog/placement/placement.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import { retiredIn } from '../history/holders.ts';

/** How many nodes keep an ended group of a chain. */
const CHAIN_KEEPERS = 3;

/** The nodes that keep the past of a group. */
export type HistoryNodes =
  /** All `members`. The nodes in `moving` keep theirs until a move has ended. */
  | { readonly kind: 'all'; readonly members: Member[]; readonly moving: readonly Incarnation[] }
  /** Any `count` of the `members`, for a group that has no team to follow. */
  | { readonly kind: 'some'; readonly members: Member[]; readonly count: number };

const living = new WeakMap<Catalog['databases'], ReadonlyMap<GroupId, DatabaseRecord>>();
const ended = new WeakMap<Catalog['retired'], ReadonlyMap<GroupId, readonly DatabaseRecord[]>>();

/** Returns the record of a group that is or was a database, or null. */
export function recordIn({ databases, retired }: Catalog, group: GroupId): DatabaseRecord | null {
  const record = databases.get(group) ?? retired.get(group);
  return record === undefined || record.name === null ? null : record;
}

/** Returns the group of a database, and those that its loads and restores have replaced. */
export function groupsOfLineage(catalog: Catalog, { id, lineage }: DatabaseRecord): GroupId[] {
  const all = ended.get(catalog.retired) ?? retiredIn(catalog);
  ended.set(catalog.retired, all);
  return [id, ...(all.get(lineage) ?? []).map((record) => record.id)];
}

/** The past is where the database is. That includes the groups that it had before. */
export function historyNodesOf(
  catalog: Catalog,
  record: DatabaseRecord,
  all: readonly Member[],
): HistoryNodes {
  const staying = all.filter(({ role }) => role !== 'witness' && role !== 'leaving');
  const on = (nodes: readonly Incarnation[]): Member[] =>
    staying.filter(({ incarnation }) => nodes.includes(incarnation));
  const database = record.endedMs === null ? record : successorOf(catalog, record);
  const { copies, protocol } = (database ?? record).settings;
  if (record.endedMs !== null && (protocol === 'chain' || (database === null && copies > 0))) {
    const suited = staying.filter(mayKeepCopies);
    const undrained = suited.filter(({ incarnation }) => !catalog.drains.has(incarnation));
    const count = protocol === 'chain' ? CHAIN_KEEPERS : copies;
    return { kind: 'some', members: undrained.length >= count ? undrained : suited, count };
  }
  const layout = protocol === 'chain' ? catalog.layouts.get(record.id) : undefined;
  if (layout !== undefined) {
    const nodes = [...layout.order, ...layout.joining].map(({ incarnation }) => incarnation);
    return { kind: 'all', members: on(nodes), moving: [] };
  }
  const placement = database?.placement ?? null;
  if (placement === null) return { kind: 'all', members: staying, moving: [] };
  return {
    kind: 'all',
    members: on(placement.goal ?? placement.nodes),
    moving: mayHave(placement),
  };
}

/** Returns the members that may have some of the past of a group. */
export function sourcesOf({ placement }: DatabaseRecord, all: readonly Member[]): Member[] {
  const nodes = placement && [...mayHave(placement), ...placement.former];
  return all.filter(
    ({ role, incarnation }) => role !== 'witness' && nodes?.includes(incarnation) !== false,
  );
}

function successorOf({ databases }: Catalog, { lineage }: DatabaseRecord): DatabaseRecord | null {
  const named = databases.values().filter(({ name }) => name !== null);
  const all = living.get(databases) ?? new Map(named.map((record) => [record.lineage, record]));
  living.set(databases, all);
  return all.get(lineage) ?? null;
}
