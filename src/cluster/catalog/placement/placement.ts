/**
 * Where a database is that has the setting `copies`.
 *
 * - Every member of its group is one of `mayHave(placement)`.
 * - That list shrinks only when the group's leader has confirmed that the group is at its goal.
 */

import type { GroupId, Incarnation, NodeId } from '../../../base/pure/ids.ts';
import { asTeamMember } from '../../../replication/host/membership/team-steps.ts';
import type { Member } from '../../../replication/raft/config.ts';
import type { Position } from '../../../replication/raft/entry.ts';
import type { Change } from '../ask.ts';

/** A database counts as at least this large. Nodes tell each other only the sizes above it. */
export const SMALL_BYTES = 65_536;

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
  /** Those that it has left. They may have yet to hand over its past. */
  readonly former: readonly Incarnation[];
  /** A committed entry of its log at which `nodes` were its members. */
  readonly settled: Position;
  /** Set while the move to `goal` makes no progress. */
  readonly stuck?: true | undefined;
  /** The nodes on which the present move has made no progress. */
  readonly avoided?: readonly Incarnation[];
}

/** Where a new database begins. `team` may be one that the catalog lacks so far. */
export interface Site {
  /** The result of `checkPlacement`. */
  readonly guard: Change;
  readonly team: Team;
  readonly nodes: readonly Incarnation[];
}

/** The members of the cluster, as one node sees them. */
export interface Presence {
  readonly members: readonly Member[];
  isPresent(incarnation: Incarnation): boolean;
  /** The nodes that were absent for so long, or so often, that others should take their place. */
  readonly lost: ReadonlySet<Incarnation>;
  /** The nodes whose disks hang, or are far slower than the others. */
  readonly sick: ReadonlySet<Incarnation>;
  /** The free disk space of the nodes that have reported it. */
  readonly freeBytes: ReadonlyMap<Incarnation, number>;
  /** The `roundedSize` of databases with their past. One that is not listed has `SMALL_BYTES`. */
  readonly sizes: ReadonlyMap<GroupId, number>;
  /** The bytes that each node has of the databases that move to it. */
  readonly received: ReadonlyMap<Incarnation, ReadonlyMap<GroupId, number>>;
  /** Only the catalog's leader has verdicts. */
  readonly verdicts: ReadonlyMap<GroupId, MoveVerdict>;
}

/** Whether a move makes progress on `nodes`. It holds while the record has this `placed`. */
export interface MoveVerdict {
  readonly kind: 'advancing' | 'stuck' | 'still stuck';
  readonly nodes: readonly Incarnation[];
  readonly placed: number;
}

/** Rounds up by at most an eighth, so that sizes seldom change, and many databases share one. */
export function roundedSize(bytes: number): number {
  const step = Math.max(SMALL_BYTES, 2 ** (Math.floor(Math.log2(bytes)) - 3));
  return Math.max(1, Math.ceil(bytes / step)) * step;
}

/** Returns the placement of a database that has never moved. */
export function firstPlacement(nodes: readonly Incarnation[]): Placement {
  return { nodes, goal: null, others: [], former: [], settled: { index: 0, term: 0 } };
}

/** Returns the placement with which a move begins, or changes its goal. */
export function movingTo(placement: Placement, goal: readonly Incarnation[]): Placement {
  const others = [...new Set([...placement.others, ...(placement.goal ?? [])])];
  return { ...placement, goal, others, stuck: undefined };
}

/** Returns the nodes that get a copy in the present move. */
export function targetsOf({ nodes, goal }: Placement): Incarnation[] {
  return (goal ?? []).filter((node) => !nodes.includes(node));
}

/** Returns the placement after a verdict on its move, or the same object if nothing changes. */
export function withVerdict(placement: Placement, { kind, nodes }: MoveVerdict): Placement {
  const before = placement.avoided ?? [];
  // A move that stays stuck has found no better node, so the earlier ones get another attempt.
  const earlier = kind === 'still stuck' ? [] : before.filter((node) => !nodes.includes(node));
  const avoided = kind === 'advancing' ? earlier : [...earlier, ...nodes];
  const stuck = kind === 'advancing' ? undefined : true;
  const isSame = stuck === placement.stuck && areSameNodes(avoided, before);
  return isSame ? placement : { ...placement, stuck, avoided };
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
