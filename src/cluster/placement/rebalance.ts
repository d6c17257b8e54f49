/** Plans which databases change their team, so that nodes have about as many. It does no I/O. */

import type { GroupId } from '../../base/pure/ids.ts';
import { cohortsIn } from '../catalog/placement/cohorts.ts';
import type { PlacementAction } from '../catalog/placement/next-moves.ts';
import type { Presence, Team } from '../catalog/placement/placement.ts';
import { type Landscape, landscapeOf, newTeam, soundTeams } from '../catalog/placement/teams.ts';
import type { Catalog } from '../catalog/records.ts';

/** Databases that get another team. */
export type Assignment = Extract<PlacementAction, { kind: 'assign' }>;

/** Returns the fewest assignments that it finds. Teams with an absent node are left alone. */
export function planRebalance(catalog: Catalog, presence: Presence): Assignment[] {
  const before = landscapeOf(catalog, presence);
  const teams = [...before.teams];
  const counts = new Map(before.counts);
  const landscape = { ...before, teams, counts };
  const assignments: Assignment[] = [];
  for (const copies of new Set(before.teams.map((team) => team.copies))) {
    for (let team = newTeam(landscape, copies); team !== null; team = newTeam(landscape, copies))
      teams.push(team);
    const sound = soundTeams(landscape, copies);
    for (let pair = bestPair(landscape, sound); pair !== null; pair = bestPair(landscape, sound)) {
      counts.set(pair.from.id, (counts.get(pair.from.id) ?? 0) - pair.count);
      counts.set(pair.to.id, (counts.get(pair.to.id) ?? 0) + pair.count);
    }
    const gainOf = ({ id }: Team): number => (counts.get(id) ?? 0) - (before.counts.get(id) ?? 0);
    const places = sound.flatMap((team) => Array<Team>(Math.max(0, gainOf(team))).fill(team));
    for (const from of sound.filter((team) => gainOf(team) < 0)) {
      const ids = databasesOf(catalog, from).slice(gainOf(from));
      const targets = places.splice(0, ids.length);
      for (const [team, own] of Map.groupBy(ids, (_, at) => targets[at] as Team))
        assignments.push({ kind: 'assign', ids: own, from: from.id, team });
    }
  }
  return assignments;
}

/**
 * Returns a move from the team with the most loaded nodes to that with the least, if it lowers the
 * sum of the squares of the nodes' loads. It goes half of the way, so few such moves are needed.
 */
function bestPair(
  landscape: Landscape,
  teams: readonly Team[],
): { readonly from: Team; readonly to: Team; readonly count: number } | null {
  const loads = new Map<string, number>();
  for (const { id, nodes } of landscape.teams)
    for (const node of nodes) loads.set(node, (loads.get(node) ?? 0) + countOf(landscape, id));
  const sumOf = ({ nodes }: Team): number =>
    nodes.reduce((sum, one) => sum + (loads.get(one) ?? 0), 0);
  const ranked = teams.map((team) => ({ team, sum: sumOf(team) })).sort((a, b) => a.sum - b.sum);
  const from = ranked.findLast(({ team }) => countOf(landscape, team.id) > 0);
  const [to] = ranked;
  if (from === undefined || to === undefined) return null;
  const changed = new Set(from.team.nodes).symmetricDifference(new Set(to.team.nodes)).size;
  const difference = from.sum - to.sum;
  if (2 * difference <= changed) return null;
  const half = Math.max(1, Math.floor(difference / changed / 2));
  return { from: from.team, to: to.team, count: Math.min(half, countOf(landscape, from.team.id)) };
}

function countOf({ counts }: Landscape, team: number): number {
  return counts.get(team) ?? 0;
}

function databasesOf(catalog: Catalog, team: Team): GroupId[] {
  const own = cohortsIn(catalog).filter(({ sample }) => sample.team === team.id);
  return own.flatMap(({ records }) => [...records.keys()]);
}
