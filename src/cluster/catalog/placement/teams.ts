/** Chooses the nodes of teams, and the team of a database. Nothing here does I/O. */

import type { Incarnation } from '../../../base/pure/ids.ts';
import type { Member } from '../../../replication/raft/config.ts';
import type { Catalog } from '../records.ts';
import { cohortsIn } from './cohorts.ts';
import { areSameNodes, isLost, type Presence, type Team } from './placement.ts';

/** What the choices depend on. */
export interface Landscape {
  readonly teams: readonly Team[];
  /** How many databases each team has. */
  readonly counts: ReadonlyMap<number, number>;
  readonly members: readonly Member[];
  /** The members that may get copies, whether they are present or not. */
  readonly eligible: readonly Member[];
  readonly presence: Presence;
}

/** Collects what the choices depend on. */
export function landscapeOf(
  catalog: Pick<Catalog, 'teams' | 'cohorts' | 'drains' | 'departures'>,
  presence: Presence,
): Landscape {
  const { members } = presence;
  const counts = new Map<number, number>();
  for (const { sample, records } of cohortsIn(catalog))
    if (sample.team !== null)
      counts.set(sample.team, (counts.get(sample.team) ?? 0) + records.size);
  const isEligible = ({ role, incarnation }: Member): boolean =>
    mayKeepCopies({ role }) &&
    !catalog.drains.has(incarnation) &&
    !catalog.departures.has(incarnation);
  const teams = [...catalog.teams.values()];
  return { teams, counts, members, eligible: members.filter(isEligible), presence };
}

/** Whether a node has a role with which it can be in a team. */
export function mayKeepCopies({ role }: Pick<Member, 'role'>): boolean {
  return role === 'voter' || role === 'standby';
}

/** Returns how many databases a node has, or will have when all moves have ended. */
export function loadOf({ teams, counts }: Landscape, node: Incarnation): number {
  const own = teams.filter(({ nodes }) => nodes.includes(node));
  return own.reduce((sum, { id }) => sum + (counts.get(id) ?? 0), 0);
}

/**
 * Returns the team for one more database: a new one if that spreads the teams more evenly over the
 * nodes, or else the one whose nodes have the fewest databases. Null if no node may get copies.
 */
export function teamFor(landscape: Landscape, copies: number): Team | null {
  const { eligible } = landscape;
  const added = newTeam(landscape, copies);
  if (added !== null) return added;
  const lightest = (some: readonly Team[]): Team | undefined =>
    some.toSorted((a, b) => meanLoadOf(landscape, a) - meanLoadOf(landscape, b))[0];
  const nodes = completed(landscape, { nodes: [], copies }, eligible);
  if (nodes.length === 0) return null;
  // Where every team lacks a node, it may have to begin on some that are absent.
  return lightest(soundTeams(landscape, copies)) ?? teamOn(landscape, { copies, nodes });
}

/** Returns the first team with these nodes, or else a new one. */
export function teamOn({ teams }: Landscape, { copies, nodes }: Omit<Team, 'id'>): Team {
  const same = teams.find((one) => one.copies === copies && areSameNodes(one.nodes, nodes));
  return same ?? { id: nextId(teams), copies, nodes };
}

/** Returns the teams of a size whose nodes are all present, and may all get copies. */
export function soundTeams(landscape: Landscape, copies: number): Team[] {
  const present = presentIn(landscape).map(({ incarnation }) => incarnation);
  const size = Math.min(copies, landscape.eligible.length);
  return landscape.teams.filter(
    (team) =>
      team.copies === copies &&
      team.nodes.length === size &&
      team.nodes.every((node) => present.includes(node)),
  );
}

/**
 * Returns a further team if some nodes are in fewer teams than others. Nine nodes get three teams
 * of three. Where the number does not divide, teams overlap, up to one for each node.
 */
export function newTeam(landscape: Landscape, copies: number): Team | null {
  const present = presentIn(landscape);
  const sound = soundTeams(landscape, copies).filter((team) => teamOn(landscape, team) === team);
  const own = landscape.teams.filter((team) => team.copies === copies);
  const shares = present.map(({ incarnation }) => teamCountOf(own, incarnation));
  const isEven = own.length > 0 && Math.min(...shares) === Math.max(...shares);
  if (isEven || sound.length >= present.length || present.length < copies) return null;
  const nodes = completed(landscape, { nodes: [], copies }, present);
  if (own.some((team) => areSameNodes(team.nodes, nodes))) return null;
  return { id: nextId(landscape.teams), copies, nodes };
}

/**
 * Returns the nodes that a team should have. It replaces those that are lost, drained or leaving,
 * fills the team up, and spreads it over more zones. A node for which there is no substitute stays,
 * unless an operator removes it and the cluster has no other.
 */
export function repaired(landscape: Landscape, team: Team): readonly Incarnation[] {
  const { members, eligible, presence } = landscape;
  const present = presentIn(landscape);
  const isIn = (some: readonly Member[], node: Incarnation): boolean =>
    some.some(({ incarnation }) => incarnation === node);
  const good = team.nodes.filter((node) => isIn(eligible, node) && !isLost(presence, node));
  const nodes = completed(landscape, { ...team, nodes: good }, present);
  const hasNoOther = eligible.every(({ incarnation }) => team.nodes.includes(incarnation));
  const staying = members.filter(({ role }) => role !== 'leaving' || !hasNoOther);
  const kept = team.nodes.filter((node) => !good.includes(node) && isIn(staying, node));
  // A node that is drained but present is a better copy than one that is lost.
  kept.sort((a, b) => Number(presence.isPresent(b)) - Number(presence.isPresent(a)));
  const all = [...nodes, ...kept].slice(0, team.copies);
  if (all.length === 0) return team.nodes;
  return areSameNodes(all, team.nodes) ? overMoreZones(landscape, team) : all;
}

/** Exchanges one node if a present node of another zone spreads the team more evenly. */
export function overMoreZones(landscape: Landscape, team: Team): readonly Incarnation[] {
  const inZone = (zone: string): Incarnation[] =>
    team.nodes.filter((node) => zoneOf(landscape, node) === zone);
  const [crowded = []] = team.nodes
    .map((node) => inZone(zoneOf(landscape, node)))
    .sort((a, b) => b.length - a.length);
  const better = presentIn(landscape).filter(
    ({ zone }) => inZone(zone).length + 1 < crowded.length,
  );
  const out = crowded.find((node) => !landscape.presence.isPresent(node)) ?? crowded.at(-1);
  const rest = team.nodes.filter((node) => node !== out);
  const nodes = completed(landscape, { nodes: rest, copies: team.nodes.length }, better);
  return nodes.length === team.nodes.length ? nodes : team.nodes;
}

/** Adds `candidates` until the team is full: present ones first, then by zone, then by load. */
function completed(
  landscape: Landscape,
  team: Pick<Team, 'nodes' | 'copies'>,
  candidates: readonly Member[],
): Incarnation[] {
  const nodes = [...team.nodes];
  const alike = landscape.teams.filter(({ copies }) => copies === team.copies);
  const costsOf = ({ incarnation, zone }: Member): readonly number[] => [
    Number(!landscape.presence.isPresent(incarnation)),
    nodes.filter((node) => zoneOf(landscape, node) === zone).length,
    teamCountOf(alike, incarnation),
    loadOf(landscape, incarnation),
  ];
  while (nodes.length < team.copies) {
    const [best] = candidates
      .filter(({ incarnation }) => !nodes.includes(incarnation))
      .map((member) => ({ member, costs: costsOf(member) }))
      .sort((a, b) => compareCosts(a.costs, b.costs));
    if (best === undefined) break;
    nodes.push(best.member.incarnation);
  }
  return nodes;
}

function compareCosts(a: readonly number[], b: readonly number[]): number {
  return a.map((cost, at) => cost - (b[at] as number)).find((difference) => difference !== 0) ?? 0;
}

function presentIn({ eligible, presence }: Landscape): Member[] {
  return eligible.filter(({ incarnation }) => presence.isPresent(incarnation));
}

function zoneOf({ members }: Landscape, node: Incarnation): string {
  return members.find(({ incarnation }) => incarnation === node)?.zone ?? '';
}

function teamCountOf(teams: readonly Team[], node: Incarnation): number {
  return teams.filter(({ nodes }) => nodes.includes(node)).length;
}

function meanLoadOf(landscape: Landscape, { nodes }: Team): number {
  return nodes.reduce((sum, node) => sum + loadOf(landscape, node), 0) / nodes.length;
}

function nextId(teams: readonly Team[]): number {
  return Math.max(0, ...teams.map(({ id }) => id)) + 1;
}
