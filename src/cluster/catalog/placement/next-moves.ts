/** The part of `nextActions` that places databases. It is a pure function too. */

import type { GroupId, Incarnation } from '../../../base/pure/ids.ts';
import { FORMAT_OF } from '../../../database/state/entry.ts';
import type { Catalog, DatabaseRecord } from '../records.ts';
import { type Cohort, cohortsIn, movingIn } from './cohorts.ts';
import {
  areSameNodes,
  firstPlacement,
  isLost,
  mayHave,
  movingTo,
  type Placement,
  type Presence,
  type Team,
} from './placement.ts';
import { type Landscape, landscapeOf, mayKeepCopies, repaired, teamFor, teamOn } from './teams.ts';

/** A node takes part in this many moves at a time, so that copying leaves time for its clients. */
export const MOVES_MAX = 2;

/** One change of the catalog assigns this many databases. Nodes follow that without a full read. */
export const ASSIGNED_MAX = 250;

/** An idempotent step. `transitions.ts` has the effect of each. */
export type PlacementAction =
  | { readonly kind: 'staff'; readonly team: Team; readonly nodes: readonly Incarnation[] }
  | { readonly kind: 'disband'; readonly team: number }
  | { readonly kind: 'forget drain'; readonly node: Incarnation }
  | {
      readonly kind: 'assign';
      readonly ids: readonly GroupId[];
      readonly from: number | null;
      readonly team: Team;
    }
  | {
      readonly kind: 'place';
      readonly id: GroupId;
      /** The step has no effect unless the record still has this `placed`. */
      readonly placed: number;
      readonly placement: Placement | null;
    };

/** Returns the steps that are due. */
export function placementActions(catalog: Catalog, presence: Presence): PlacementAction[] {
  const isUnused = catalog.cohorts.size + catalog.teams.size + catalog.drains.size === 0;
  if (isUnused || catalog.format < FORMAT_OF.teams) return [];
  const landscape = landscapeOf(catalog, presence);
  // Each call asks for every member, or the measurement of its absence would begin again.
  for (const { incarnation } of presence.members) presence.absentMs(incarnation);
  const actions: PlacementAction[] = [];
  for (const node of catalog.drains)
    if (presence.members.every(({ incarnation }) => incarnation !== node))
      actions.push({ kind: 'forget drain', node });
  for (const { id } of landscape.teams)
    if (!landscape.counts.has(id)) actions.push({ kind: 'disband', team: id });
  if (manyAbsent(landscape).length > 0) return actions;
  const teamAction = nextTeamAction(catalog, landscape);
  return [...actions, ...(teamAction === null ? moves(catalog, landscape) : [teamAction])];
}

/**
 * Returns the absent nodes if they are so many that nothing should move: at least two, and a third
 * of those that have copies. That is more likely a split of the network than a loss of machines.
 */
export function manyAbsent({ teams, eligible, presence }: Landscape): Incarnation[] {
  const used = eligible
    .map(({ incarnation }) => incarnation)
    .filter((node) => teams.some(({ nodes }) => nodes.includes(node)));
  const absent = used.filter((node) => !presence.isPresent(node));
  return absent.length >= 2 && 3 * absent.length >= used.length ? absent : [];
}

/**
 * Returns the nodes on which a database should be; null for all, undefined if it has no team.
 * A lost node stays in a team that has no substitute. A database that is not on it goes without it,
 * unless it would then have fewer copies than it has.
 */
export function destinationOf(
  catalog: Pick<Catalog, 'teams'>,
  record: DatabaseRecord,
  presence: Presence,
): readonly Incarnation[] | null | undefined {
  const nodes = teamNodesOf(catalog, record);
  const { placement } = record;
  if (nodes === null || nodes === undefined || placement === null) return nodes;
  const attainable = nodes.filter((one) => placement.nodes.includes(one) || !isLost(presence, one));
  return attainable.length >= placement.nodes.length ? attainable : nodes;
}

function teamNodesOf(
  { teams }: Pick<Catalog, 'teams'>,
  { settings: { copies }, team }: DatabaseRecord,
): readonly Incarnation[] | null | undefined {
  if (copies === 0) return null;
  const own = team === null ? undefined : teams.get(team);
  return own?.copies === copies ? own.nodes : undefined;
}

/** Whether enough of the nodes of a database are present to change its members. */
export function hasMajority({ nodes }: Placement, presence: Presence): boolean {
  const voting = presence.members.filter(
    ({ incarnation, role }) => nodes.includes(incarnation) && role !== 'replica',
  );
  const present = voting.filter(({ incarnation }) => presence.isPresent(incarnation));
  return 2 * present.length > voting.length;
}

/** One at a time, because each changes the loads on which the next choice depends. */
function nextTeamAction(catalog: Catalog, landscape: Landscape): PlacementAction | null {
  for (const team of landscape.teams.filter(({ id }) => landscape.counts.has(id))) {
    const nodes = repaired(landscape, team);
    if (!areSameNodes(nodes, team.nodes)) return { kind: 'staff', team, nodes };
  }
  for (const { sample, records } of cohortsIn(catalog)) {
    const { settings, team: from } = sample;
    const nodes = teamNodesOf(catalog, sample);
    if (nodes === null) continue;
    const team =
      nodes === undefined
        ? teamFor(landscape, settings.copies)
        : teamOn(landscape, { copies: settings.copies, nodes });
    // Repairs can give two teams the same nodes. The first then takes the other's databases.
    const ids = [...records.keys().take(nodes === undefined ? 1 : ASSIGNED_MAX)];
    if (team !== null && (team.id !== from || nodes === undefined))
      return { kind: 'assign', ids, from, team };
  }
  return null;
}

function moves(catalog: Catalog, { presence, members }: Landscape): PlacementAction[] {
  const everywhere = firstPlacement(members.map(({ incarnation }) => incarnation));
  const busy = new Map<Incarnation, number>();
  const occupy = (placement: Placement): void => {
    for (const node of mayHave(placement)) busy.set(node, (busy.get(node) ?? 0) + 1);
  };
  // A move that waits for an absent node copies nothing, and must not hold up the others.
  const canEnd = (placement: Placement): boolean =>
    hasMajority(placement, presence) &&
    (placement.goal ?? []).every((one) => placement.nodes.includes(one) || presence.isPresent(one));
  for (const { placement } of movingIn(catalog))
    if (placement !== null && canEnd(placement)) occupy(placement);
  const hasRoom = (placement: Placement): boolean =>
    mayHave(placement).every(
      (node) => !presence.isPresent(node) || (busy.get(node) ?? 0) < MOVES_MAX,
    );
  const actions: PlacementAction[] = [];
  for (const { records, sample } of byUrgency(cohortsIn(catalog), presence)) {
    const wanted = destinationOf(catalog, sample, presence);
    const { nodes, goal } = sample.placement ?? everywhere;
    if (wanted === undefined) continue;
    const destination = wanted ?? goalBeforeAll(sample.placement ?? everywhere, presence);
    if (
      destination !== null &&
      sample.placement !== null &&
      areSameNodes(goal ?? nodes, destination)
    )
      continue;
    const idle = records.values().filter((record) => goal !== null || isIdle(catalog, record));
    for (const { id, placed, placement: before } of idle.take(
      goal === null ? MOVES_MAX : Infinity,
    )) {
      const placement = destination && movingTo(before ?? everywhere, destination);
      const isHeldUp =
        placement !== null && goal === null && !(canEnd(placement) && hasRoom(placement));
      if (isHeldUp) break;
      if (placement !== null && goal === null) occupy(placement);
      actions.push({ kind: 'place', id, placed, placement });
    }
  }
  return actions;
}

/**
 * A database that returns to all nodes first moves to those that can vote, so that it counts as
 * moving until they have their copies. Returns those nodes, or null when its placement may end.
 * It does not wait for an absent node, which gets its copy when it returns.
 */
function goalBeforeAll({ nodes, goal }: Placement, presence: Presence): Incarnation[] | null {
  const all = presence.members.filter(mayKeepCopies).map(({ incarnation }) => incarnation);
  const hasArrived = goal === null && all.every((node) => nodes.includes(node));
  return hasArrived || all.some((node) => !presence.isPresent(node)) ? null : all;
}

/** Databases that lack a copy come first. */
function byUrgency(cohorts: readonly Cohort[], presence: Presence): Cohort[] {
  const lacking = ({ sample: { placement, settings } }: Cohort): number =>
    placement === null
      ? 0
      : settings.copies - placement.nodes.filter((one) => presence.isPresent(one)).length;
  return cohorts.toSorted((a, b) => lacking(b) - lacking(a));
}

/** A database that is being made needs its maker as leader. One that ends needs no move. */
function isIdle({ operations }: Catalog, { id, name }: DatabaseRecord): boolean {
  return name !== null && operations.every(({ old }) => old !== id);
}
