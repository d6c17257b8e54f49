/** Plans which databases change their team, so that nodes have about as many bytes. No I/O. */

import type { GroupId } from '../../base/pure/ids.ts';
import { addTo, type Landscape, newNeed, WEIGHT_MIN } from '../catalog/placement/landscape.ts';
import type { PlacementAction } from '../catalog/placement/next-moves.ts';
import { areSameNodes, type Presence, type Team } from '../catalog/placement/placement.ts';
import { type Journey, planPlacement } from '../catalog/placement/plan.ts';
import {
  lightestNodes,
  loadOfTeam,
  newTeam,
  nodesFor,
  soundTeams,
} from '../catalog/placement/teams.ts';
import type { Catalog } from '../catalog/records.ts';

/** A move must gain a tenth more than it overshoots, so that no large one happens for little. */
const GAIN_MIN = 1.1;

/** A node below this part of the mean load gets a further team, if the others cannot fill it. */
const SHARE_MIN = 0.8;

/** Databases that get another team. */
export type Assignment = Extract<PlacementAction, { kind: 'assign' }>;

/** The databases of one setting and size: those that each team has, and how many it will have. */
interface SizeClass {
  readonly bytes: number;
  readonly ids: Map<Team, GroupId[]>;
  readonly counts: Map<Team, number>;
}

/** Returns the fewest assignments that it finds. Teams with an absent node are left alone. */
export function planRebalance(catalog: Catalog, presence: Presence): Assignment[] {
  const { landscape, journeys } = planPlacement(catalog, presence);
  const assignments: Assignment[] = [];
  for (const copies of new Set(landscape.teams.map((team) => team.copies))) {
    const empty = newNeed(copies, 0);
    for (let nodes = newTeam(landscape, empty); nodes !== null; nodes = newTeam(landscape, empty))
      landscape.teamOn(copies, nodes);
    const classes = classesOf(
      landscape,
      journeys.filter(({ sample }) => sample.settings.copies === copies),
    );
    for (let isImproving = true; isImproving;)
      isImproving = shift(landscape, copies, classes) || addLightTeam(landscape, copies);
    assignments.push(...classes.flatMap(assignmentsOf));
  }
  return assignments;
}

/** The largest come first, because few moves of those do the most. */
function classesOf(landscape: Landscape, journeys: readonly Journey[]): SizeClass[] {
  const classes = new Map<number, SizeClass>();
  for (const { sample, records, destination } of journeys) {
    if (destination.kind !== 'team' || destination.team.id !== sample.team) continue;
    const { team } = destination;
    if (team.nodes.some((node) => !landscape.presence.isPresent(node))) continue;
    for (const [bytes, own] of Map.groupBy(records.values(), ({ id }) => landscape.sizeOf(id))) {
      const alike: SizeClass = classes.get(bytes) ?? { bytes, ids: new Map(), counts: new Map() };
      classes.set(bytes, alike);
      alike.ids.set(team, [...(alike.ids.get(team) ?? []), ...own.map(({ id }) => id)]);
      addTo(alike.counts, [team], own.length);
    }
  }
  return [...classes.values()].sort((a, b) => b.bytes - a.bytes);
}

/**
 * Books one move from a team with more load to one with less, if it lowers the sum of the squares
 * of the nodes' loads. It goes half of the way, so few such moves are needed.
 */
function shift(landscape: Landscape, copies: number, classes: readonly SizeClass[]): boolean {
  const ranked = landscape.teams
    .filter((team) => team.copies === copies)
    .map((team) => ({ team, load: loadOfTeam(landscape, team) }))
    .sort((a, b) => a.load - b.load);
  for (const from of ranked.toReversed())
    for (const to of ranked.filter(({ load }) => load < from.load)) {
      const { nodes } = to.team;
      const changed = new Set(from.team.nodes).symmetricDifference(new Set(nodes)).size;
      const idealWeight = (from.load - to.load) / changed;
      for (const { bytes, counts } of classes) {
        const weight = Math.max(bytes, WEIGHT_MIN);
        const had = counts.get(from.team) ?? 0;
        if (had === 0 || weight * GAIN_MIN >= 2 * idealWeight) continue;
        const need = { ...newNeed(copies, bytes), holders: from.team.nodes };
        if (!soundTeams(landscape, need).includes(to.team)) continue;
        if (!areSameNodes(nodesFor(landscape, need, nodes), nodes)) continue;
        const targets = nodes.filter((node) => !need.holders.includes(node));
        const fitting = targets.map((node) => landscape.spareOn(node) / bytes);
        const half = Math.floor(Math.min(had, idealWeight / weight / 2, ...fitting));
        const count = landscape.bookRoom(need, nodes, Math.max(1, half));
        landscape.bookLoad(from.team.nodes, nodes, count * weight);
        addTo(counts, [from.team], -count);
        addTo(counts, [to.team], count);
        return true;
      }
    }
  return false;
}

/** Adds a team of the least loaded nodes if one of them has far too little, and says if it has. */
function addLightTeam(landscape: Landscape, copies: number): boolean {
  const nodes = lightestNodes(landscape, newNeed(copies, 0));
  const all = landscape.eligible.map(({ incarnation }) => incarnation);
  const enough = (SHARE_MIN * loadOfTeam(landscape, { nodes: all })) / all.length;
  if (nodes.length < copies || nodes.every((node) => landscape.loadOf(node) >= enough))
    return false;
  const before = landscape.teams.length;
  landscape.teamOn(copies, nodes);
  return landscape.teams.length > before;
}

/** Only the net change of each team moves. */
function assignmentsOf({ ids, counts }: SizeClass): Assignment[] {
  const places = [...counts].flatMap(([team, count]) =>
    Array<Team>(Math.max(0, count - (ids.get(team)?.length ?? 0))).fill(team),
  );
  const assignments: Assignment[] = [];
  for (const [from, all] of ids) {
    const leaving = all.slice(counts.get(from));
    const targets = places.splice(0, leaving.length);
    for (const [team, own] of Map.groupBy(leaving, (_, at) => targets[at] as Team))
      assignments.push({ kind: 'assign', ids: own, from: from.id, team });
  }
  return assignments;
}
