/**
 * Where a database is that has the setting `copies`. docs/internals/formats.md describes the rows.
 *
 * - Every member of its group is one of `mayHave(placement)`.
 * - That list shrinks only when the group's leader has confirmed that the group is at its goal.
 */

import type { Incarnation, NodeId } from '../../../base/pure/ids.ts';
import { asTeamMember } from '../../../replication/host/membership/team-steps.ts';
import type { Member } from '../../../replication/raft/config.ts';
import type { Position } from '../../../replication/raft/entry.ts';

/** Nodes that keep the same databases. With few teams, few losses of nodes stop a database. */
export interface Team {
  readonly id: number;
  /** The setting of its databases. It has fewer nodes only while the cluster has no more. */
  readonly copies: number;
  readonly nodes: readonly Incarnation[];
}

/** The nodes of one database. */
export interface Placement {
  /** Those that had a complete copy when its last move ended. */
  readonly nodes: readonly Incarnation[];
  /** Those to which it is moving, or null. */
  readonly goal: readonly Incarnation[] | null;
  /** Those of earlier goals of the present move. */
  readonly others: readonly Incarnation[];
  /** Those that it has left. They keep its history and its changed rows for a while. */
  readonly former: readonly Incarnation[];
  /** A committed entry of its log at which `nodes` were its members. */
  readonly settled: Position;
}

/** Where a new database begins. `team` may be one that the catalog lacks so far. */
export interface Site {
  readonly team: Team;
  readonly nodes: readonly Incarnation[];
}

/** The members of the cluster, as one node sees them. */
export interface Presence {
  readonly members: readonly Member[];
  /** How long a node may be absent before others take its place. */
  readonly replaceAfterMs: number;
  isPresent(incarnation: Incarnation): boolean;
  /** How long the node has been unreachable; 0 if it is connected. */
  absentMs(incarnation: Incarnation): number;
}

/** Whether a node has been absent for so long that others should take its place. */
export function isLost(presence: Presence, node: Incarnation): boolean {
  return !presence.isPresent(node) && presence.absentMs(node) >= presence.replaceAfterMs;
}

/** Returns the placement of a database that has never moved. */
export function firstPlacement(nodes: readonly Incarnation[]): Placement {
  return { nodes, goal: null, others: [], former: [], settled: { index: 0, term: 0 } };
}

/** Returns the placement with which a move begins, or changes its goal. */
export function movingTo(placement: Placement, goal: readonly Incarnation[]): Placement {
  const others = [...new Set([...placement.others, ...(placement.goal ?? [])])];
  return { ...placement, goal, others };
}

/** Returns the placement after a move. Nodes that have left the cluster are forgotten. */
export function arrivedAt(
  placement: Placement,
  settled: Position,
  members: readonly Member[],
): Placement {
  const nodes = placement.goal ?? placement.nodes;
  const earlier = new Set([...mayHave(placement), ...placement.former]);
  const former = members
    .filter(({ incarnation, role }) => earlier.has(incarnation) && role !== 'witness')
    .map(({ incarnation }) => incarnation)
    .filter((one) => !nodes.includes(one));
  return { nodes, goal: null, others: [], former, settled };
}

/** Returns the nodes that may be members of the group. */
export function mayHave({ nodes, goal, others }: Placement): Incarnation[] {
  return [...new Set([...nodes, ...(goal ?? []), ...others])];
}

/** Whether a node has a complete copy, and keeps it. It then needs no other to take a request. */
export function servesAlone({ nodes, goal, others }: Placement, node: Incarnation): boolean {
  return nodes.includes(node) && goal?.includes(node) !== false && others.length === 0;
}

/** Returns the sorted ids of those `nodes` that are members of the cluster. */
export function idsIn(nodes: readonly Incarnation[], members: readonly Member[]): NodeId[] {
  return members
    .filter(({ incarnation }) => nodes.includes(incarnation))
    .map(({ id }) => id)
    .sort();
}

/** Returns the first members of a group on `nodes`. */
export function foundersOn(nodes: readonly Incarnation[], members: readonly Member[]): Member[] {
  return members.filter(({ incarnation }) => nodes.includes(incarnation)).map(asTeamMember);
}

/** Puts first those of `ids` that have a database, and then those that had it. */
export function holdersFirst(
  ids: readonly NodeId[],
  record: { readonly placement: Placement | null } | undefined,
  members: readonly Member[],
): readonly NodeId[] {
  if (record === undefined || record.placement === null) return ids;
  const { placement } = record;
  const ranks = [mayHave(placement), placement.former].map((nodes) => idsIn(nodes, members));
  return [...new Set([...ranks.flatMap((rank) => ids.filter((id) => rank.includes(id))), ...ids])];
}

/** Whether two lists have the same nodes. */
export function areSameNodes(a: readonly Incarnation[], b: readonly Incarnation[]): boolean {
  return a.length === b.length && a.every((one) => b.includes(one));
}
