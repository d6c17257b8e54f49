/** Turns the plan into the next changes of the catalog. It is a pure function too. */

import type { GroupId, Incarnation } from '../../../base/pure/ids.ts';
import type { Catalog, DatabaseRecord } from '../records.ts';
import { movingIn } from './cohorts.ts';
import { addTo, type Landscape } from './landscape.ts';
import {
  areSameNodes,
  firstPlacement,
  mayHave,
  movingTo,
  type Placement,
  type Presence,
  targetsOf,
  type Team,
  withVerdict,
} from './placement.ts';
import { type Journey, type PlacementPlan, planPlacement } from './plan.ts';

/** A node takes part in this many moves at a time, so that copying leaves time for its clients. */
export const MOVES_MAX = 2;

/** No further move begins to a node on which this many are stuck. Each keeps a database awake. */
const STUCK_MAX = 8;

/** One change of the catalog assigns this many databases. Nodes follow that without a full read. */
export const ASSIGNED_MAX = 250;

/** An idempotent step. `transitions.ts` has the effect of each. */
export type PlacementAction =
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

/** What the databases of a journey do next. With `end`, they lose their placement. */
type Next =
  | { readonly kind: 'stay' | 'end' }
  | { readonly kind: 'move'; readonly goal: readonly Incarnation[] };

/** Returns the steps that are due, for one transaction. */
export function placementActions(catalog: Catalog, presence: Presence): PlacementAction[] {
  const isUnused = catalog.cohorts.size + catalog.teams.size + catalog.drains.size === 0;
  if (isUnused) return [];
  const plan = planPlacement(catalog, presence);
  const cleanup: PlacementAction[] = [];
  for (const node of catalog.drains)
    if (presence.members.every(({ incarnation }) => incarnation !== node))
      cleanup.push({ kind: 'forget drain', node });
  const used = new Set(plan.journeys.map(({ sample }) => sample.team));
  for (const team of catalog.teams.keys())
    if (!used.has(team)) cleanup.push({ kind: 'disband', team });
  // Each kind of step changes what the next one depends on.
  const kinds = manyAbsent(plan.landscape).length > 0 ? [verdicts] : [verdicts, assignments, moves];
  for (const stepsOf of kinds) {
    const steps = stepsOf(plan);
    if (steps.length > 0) return [...steps, ...cleanup];
  }
  return cleanup;
}

/**
 * Returns the absent nodes if they are so many that nothing should move: at least two, and a third
 * of those that have copies. That is more likely a split of the network than a loss of machines.
 */
export function manyAbsent({ catalog, eligible, presence }: Landscape): Incarnation[] {
  const inTeams = new Set(catalog.teams.values().flatMap(({ nodes }) => nodes));
  const used = eligible.map(({ incarnation }) => incarnation).filter((node) => inTeams.has(node));
  const absent = used.filter((node) => !presence.isPresent(node));
  return absent.length >= 2 && 3 * absent.length >= used.length ? absent : [];
}

/** Whether enough of the nodes of a database are present to change its members. */
export function hasMajority({ nodes }: Placement, presence: Presence): boolean {
  const voting = presence.members.filter(
    ({ incarnation, role }) => nodes.includes(incarnation) && role !== 'replica',
  );
  const present = voting.filter(({ incarnation }) => presence.isPresent(incarnation));
  return 2 * present.length > voting.length;
}

/** Whether all nodes that a move needs are present. */
export function canEnd(placement: Placement, presence: Presence): boolean {
  const hasTargets = targetsOf(placement).every((node) => presence.isPresent(node));
  return hasTargets && hasMajority(placement, presence);
}

/** Notes which moves are stuck, so that every node reports them, and the next leader knows. */
function verdicts({ landscape: { catalog, presence } }: PlacementPlan): PlacementAction[] {
  return movingIn(catalog).flatMap(({ id, placed, placement: before }) => {
    const verdict = presence.verdicts.get(id);
    if (before === null || verdict?.placed !== placed) return [];
    const placement = withVerdict(before, verdict);
    return placement === before ? [] : [{ kind: 'place', id, placed, placement }];
  });
}

function assignments({ journeys }: PlacementPlan): PlacementAction[] {
  const actions: PlacementAction[] = [];
  let left = ASSIGNED_MAX;
  for (const { sample, records, destination } of journeys) {
    if (left === 0 || destination.kind !== 'team' || destination.team.id === sample.team) continue;
    const ids = [...records.values().take(left)].map(({ id }) => id);
    actions.push({ kind: 'assign', ids, from: sample.team, team: destination.team });
    left -= ids.length;
  }
  return actions;
}

function moves({ landscape, journeys }: PlacementPlan): PlacementAction[] {
  const { catalog, presence } = landscape;
  const everywhere = firstPlacement(presence.members.map(({ incarnation }) => incarnation));
  const busy = new Map<Incarnation, number>();
  const stuck = new Map<Incarnation, number>();
  // A move that is stuck, or waits for an absent node, copies nothing and holds up no other.
  for (const placement of movingIn(catalog).flatMap((record) => record.placement ?? []))
    if (placement.stuck === true) addTo(stuck, targetsOf(placement), 1);
    else if (canEnd(placement, presence)) addTo(busy, mayHave(placement), 1);
  const isFree = (node: Incarnation): boolean =>
    !presence.isPresent(node) || (busy.get(node) ?? 0) < MOVES_MAX;
  const mayBegin = (placement: Placement): boolean =>
    canEnd(placement, presence) &&
    mayHave(placement).every(isFree) &&
    targetsOf(placement).every((node) => (stuck.get(node) ?? 0) < STUCK_MAX);
  const actions: PlacementAction[] = [];
  for (const journey of byUrgency(journeys, presence)) {
    const next = nextOf(journey, landscape);
    if (next.kind === 'stay') continue;
    const isMoving = (journey.sample.placement?.goal ?? null) !== null;
    const all = journey.records.values();
    const due = isMoving ? all : all.filter((one) => isIdle(catalog, one)).take(MOVES_MAX);
    for (const { id, placed, placement: before } of due) {
      const placement = next.kind === 'move' ? movingTo(before ?? everywhere, next.goal) : null;
      if (placement !== null && !isMoving && !mayBegin(placement)) break;
      if (placement !== null) addTo(busy, mayHave(placement), 1);
      actions.push({ kind: 'place', id, placed, placement });
    }
  }
  return actions;
}

/**
 * A database that returns to all nodes first moves to those that can vote, so that it counts as
 * moving until they have their copies. It does not wait for an absent node, which gets its copy
 * when it returns.
 */
function nextOf({ sample, destination, tooFull }: Journey, { suited, presence }: Landscape): Next {
  const { placement } = sample;
  const moveTo = (goal: readonly Incarnation[]): Next =>
    placement !== null && areSameNodes(placement.goal ?? placement.nodes, goal)
      ? { kind: 'stay' }
      : { kind: 'move', goal };
  if (destination.kind === 'no team') return { kind: 'stay' };
  if (destination.kind === 'team') return moveTo(destination.nodes);
  const all = suited.map(({ incarnation }) => incarnation);
  const hasArrived = placement?.goal === null && all.every((one) => placement.nodes.includes(one));
  if (hasArrived || all.some((node) => !presence.isPresent(node))) return { kind: 'end' };
  return tooFull.length > 0 ? { kind: 'stay' } : moveTo(all);
}

/** Databases that lack a copy come first. */
function byUrgency(journeys: readonly Journey[], presence: Presence): Journey[] {
  const lacking = ({ sample: { placement, settings } }: Journey): number =>
    placement === null
      ? 0
      : settings.copies - placement.nodes.filter((one) => presence.isPresent(one)).length;
  return journeys.toSorted((a, b) => lacking(b) - lacking(a));
}

/** A database that is being made needs its maker as leader. One that ends needs no move. */
function isIdle({ operations }: Catalog, { id, name }: DatabaseRecord): boolean {
  return name !== null && operations.every(({ old }) => old !== id);
}
