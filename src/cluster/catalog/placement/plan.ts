/**
 * Decides where each database should be. Moves, reports and commands all use this plan, so a dry
 * run shows what will happen. Nothing here does I/O.
 */

import type { Incarnation } from '../../../base/pure/ids.ts';
import type { Catalog, DatabaseRecord } from '../records.ts';
import { type Cohort, cohortsIn } from './cohorts.ts';
import { Landscape, type Need, WEIGHT_MIN } from './landscape.ts';
import { areSameNodes, type Presence, type Team } from './placement.ts';
import { firstNodesFor, nodesFor, tooFullFor } from './teams.ts';

/** A cohort that needs other nodes is spread in this many parts, each to the least loaded ones. */
const PARTS = 64;

/** Where databases should be. `nodes` lacks those of the team that are lost or have no room. */
export type Destination =
  | { readonly kind: 'all nodes' }
  | { readonly kind: 'no team' }
  | { readonly kind: 'team'; readonly team: Team; readonly nodes: readonly Incarnation[] };

/** Databases of one cohort that have the same destination. */
export interface Journey {
  readonly sample: DatabaseRecord;
  readonly records: { readonly size: number; values(): IteratorObject<DatabaseRecord> };
  readonly destination: Destination;
  /** The nodes that would get a copy if they had room. */
  readonly tooFull: readonly Incarnation[];
}

/** All journeys, and the landscape as it is when they have ended. */
export interface PlacementPlan {
  readonly landscape: Landscape;
  readonly journeys: readonly Journey[];
}

/** Makes the plan. Its cost grows only with the databases that are not where they should be. */
export function planPlacement(catalog: Catalog, presence: Presence): PlacementPlan {
  const landscape = new Landscape(catalog, presence);
  // Room goes first to moves under way, and then to those that wait, so that choices last.
  const turnOf = ({ sample: { placement, team } }: Cohort): number => {
    if (placement === null) return 2;
    if (placement.goal !== null) return 0;
    return areSameNodes(placement.nodes, landscape.nodesOfTeam(team)) ? 2 : 1;
  };
  const cohorts = cohortsIn(catalog).sort((a, b) => turnOf(a) - turnOf(b));
  return { landscape, journeys: cohorts.flatMap((cohort) => journeysOf(landscape, cohort)) };
}

function journeysOf(landscape: Landscape, cohort: Cohort): Journey[] {
  const { sample } = cohort;
  const weightless = { ...landscape.needOf(sample), bytes: 0 };
  const whole = choose(landscape, sample, weightless);
  const from = landscape.nodesOfTeam(sample.team);
  const isSettled =
    whole.tooFull.length === 0 &&
    areSameNodes(whole.nodes, from) &&
    whole.nodes.every((node) => weightless.holders.includes(node));
  if (isSettled)
    return [{ ...cohort, tooFull: [], destination: destinationOf(landscape, weightless, from) }];
  const lots = lotsOf(landscape, cohort);
  const weightOf = ({ bytes }: Need): number => Math.max(bytes, WEIGHT_MIN);
  const total = lots.reduce((sum, { need, rest }) => sum + rest.length * weightOf(need), 0);
  const journeys = new Map<string, Journey & { readonly records: Set<DatabaseRecord> }>();
  for (const { need, rest } of lots)
    while (rest.length > 0) {
      const { nodes, tooFull } = choose(landscape, sample, need);
      const destination = destinationOf(landscape, need, nodes);
      const changesTeam = destination.kind === 'team' && destination.team.id !== sample.team;
      const part = changesTeam ? Math.ceil(total / PARTS / weightOf(need)) : Infinity;
      const count = landscape.bookRoom(need, nodes, Math.min(rest.length, part));
      if (changesTeam) landscape.bookLoad(from, nodes, count * weightOf(need));
      const key = JSON.stringify([destination, tooFull]);
      const journey = journeys.get(key) ?? { sample, destination, tooFull, records: new Set() };
      journeys.set(key, journey);
      for (const record of rest.splice(0, count)) journey.records.add(record);
    }
  return [...journeys.values()];
}

/** Groups the databases that have the same need, the largest first. Each move has its own. */
function lotsOf(
  landscape: Landscape,
  { sample, records }: Cohort,
): { readonly need: Need; readonly rest: DatabaseRecord[] }[] {
  const isMoving = (sample.placement?.goal ?? null) !== null;
  const lots = Map.groupBy(records.values(), ({ id }) => (isMoving ? id : landscape.sizeOf(id)));
  return [...lots.values()]
    .map((rest) => ({ need: landscape.needOf(rest[0] as DatabaseRecord), rest }))
    .sort((a, b) => b.need.bytes - a.need.bytes);
}

function choose(
  landscape: Landscape,
  { team }: DatabaseRecord,
  need: Need,
): Record<'nodes' | 'tooFull', readonly Incarnation[]> {
  if (need.copies === 0) {
    const nodes = landscape.suited.map(({ incarnation }) => incarnation);
    return { nodes, tooFull: nodes.filter((node) => !landscape.hasRoom(node, need)) };
  }
  const own = team === null ? undefined : landscape.catalog.teams.get(team);
  const base = own?.copies === need.copies ? own.nodes : firstNodesFor(landscape, need);
  const nodes = nodesFor(landscape, need, base);
  return { nodes, tooFull: tooFullFor(landscape, need, nodes) };
}

function destinationOf(
  landscape: Landscape,
  need: Need,
  nodes: readonly Incarnation[],
): Destination {
  if (need.copies === 0) return { kind: 'all nodes' };
  if (nodes.length === 0) return { kind: 'no team' };
  const team = landscape.teamOn(need.copies, nodes);
  const isAttainable = (node: Incarnation): boolean =>
    need.holders.includes(node) ||
    (landscape.hasRoom(node, need) && !landscape.presence.lost.has(node));
  return { kind: 'team', team, nodes: team.nodes.filter(isAttainable) };
}
