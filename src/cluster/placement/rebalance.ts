/** Plans which databases change their team, so that nodes have about as many. It does no I/O. */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Catalog } from '../catalog/records.ts';
import { cohortsIn } from './cohorts.ts';
import type { PlacementAction } from './next-moves.ts';
import type { Presence, Team } from './placement.ts';
import { type Landscape, landscapeOf, loadOf, newTeam, soundTeams } from './teams.ts';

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
      counts.set(pair.from.id, (counts.get(pair.from.id) ?? 0) - 1);
      counts.set(pair.to.id, (counts.get(pair.to.id) ?? 0) + 1);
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

/** Returns the move of one database that most lowers the sum of the squares of the nodes' loads. */
function bestPair(landscape: Landscape, teams: readonly Team[]): { from: Team; to: Team } | null {
  const loads = new Map(
    landscape.members.map(({ incarnation: one }) => [one, loadOf(landscape, one)]),
  );
  let best: { from: Team; to: Team; gain: number } | null = null;
  for (const from of teams.filter(({ id }) => (landscape.counts.get(id) ?? 0) > 0))
    for (const to of teams) {
      let gain = 0;
      for (const node of from.nodes)
        if (!to.nodes.includes(node)) gain += 2 * (loads.get(node) ?? 0) - 1;
      for (const node of to.nodes)
        if (!from.nodes.includes(node)) gain -= 2 * (loads.get(node) ?? 0) + 1;
      if (gain > (best?.gain ?? 0)) best = { from, to, gain };
    }
  return best;
}

function databasesOf(catalog: Catalog, team: Team): GroupId[] {
  const own = cohortsIn(catalog).filter(({ sample }) => sample.team === team.id);
  return own.flatMap(({ records }) => [...records.keys()]);
}
