/** Chooses the nodes of a database. Nothing here does I/O. */

import type { Incarnation } from '../../../base/pure/ids.ts';
import type { Member } from '../../../replication/raft/config.ts';
import { type Landscape, mayKeepCopies, type Need, newNeed } from './landscape.ts';
import { areSameNodes, type Team } from './placement.ts';

/** With this many teams per node, repairs prefer existing teams to an even load. */
const TEAMS_PER_NODE = 3;

/**
 * How well a node suits a database, from the best to the worst. Every node with a copy comes before
 * every node that cannot get one now, so a copy is never given up without a substitute.
 */
const RANK = {
  fit: 0,
  avoided: 1,
  drained: 2,
  absentWithCopy: 3,
  leavingWithCopy: 4,
  absent: 5,
  lost: 6,
  full: 7,
} as const;

/** Returns a number for a member; the lowest wins. `chosen` are the nodes taken so far. */
type Cost = (member: Member, chosen: readonly Member[]) => number;

/**
 * Returns the nodes that a database should have. It keeps those of `base`, unless others have a
 * better rank or add a zone. There are fewer than `copies` only if the cluster has no more.
 */
export function nodesFor(
  landscape: Landscape,
  need: Need,
  base: readonly Incarnation[],
): Incarnation[] {
  const { presence, suited, teams } = landscape;
  const hasCopy = ({ incarnation }: Member): boolean => need.holders.includes(incarnation);
  const isInBase = ({ incarnation }: Member): boolean => base.includes(incarnation);
  const candidates = [...new Set([...suited, ...presence.members.filter(hasCopy)])];
  const rank = (member: Member): number => rankOf(landscape, member, need, isInBase(member));
  const kept = candidates.filter((one) => isInBase(one) && rank(one) === RANK.fit);
  const addsTeam = (some: readonly Member[]): boolean =>
    teams.length >= TEAMS_PER_NODE * suited.length &&
    !teams.some(({ nodes }) => some.every(({ incarnation }) => nodes.includes(incarnation)));
  // A node that has become a replica stays until it has a substitute.
  const demoted = candidates.filter(
    (one) => isInBase(one) && !mayKeepCopies(one) && one.role !== 'leaving',
  );
  return cheapest(candidates, Math.min(need.copies, suited.length + demoted.length), [
    rank,
    inSameZone,
    (one) => Number(!isInBase(one)),
    (one) => Number(!presence.isPresent(one.incarnation)),
    (one) => Number(!hasCopy(one)),
    (one) => base.indexOf(one.incarnation),
    (one) => Number(!landscape.isComfortable(one.incarnation, need)),
    (one, chosen) => Number(addsTeam([...kept, ...chosen, one])),
    (one) => landscape.loadOf(one.incarnation),
  ]);
}

/** Returns the nodes that would replace one of `nodes`, or get a copy, if only they had room. */
export function tooFullFor(
  landscape: Landscape,
  need: Need,
  nodes: readonly Incarnation[],
): Incarnation[] {
  const { eligible, presence } = landscape;
  const isPoor = (one: Member): boolean =>
    nodes.includes(one.incarnation) && rankOf(landscape, one, need, true) >= RANK.drained;
  if (!presence.members.some(isPoor)) return [];
  return eligible.map((one) => one.incarnation).filter((node) => !landscape.hasRoom(node, need));
}

/**
 * Returns the nodes for a database without a team: a new team if that spreads the teams more evenly
 * over the nodes, or else the one with the least load.
 */
export function firstNodesFor(landscape: Landscape, need: Need): readonly Incarnation[] {
  const fresh = newNeed(need.copies, need.bytes);
  const added = newTeam(landscape, fresh);
  if (added !== null) return added;
  const [lightest] = soundTeams(landscape, fresh).sort(
    (a, b) => loadOfTeam(landscape, a) - loadOfTeam(landscape, b),
  );
  return lightest?.nodes ?? nodesFor(landscape, need, []);
}

/** Returns the complete teams whose nodes are all good places for a database. */
export function soundTeams(landscape: Landscape, need: Need): Team[] {
  const sound = new Set(soundNodes(landscape, need).map(({ incarnation }) => incarnation));
  const size = Math.min(need.copies, landscape.suited.length);
  return landscape.teams.filter(
    ({ copies, nodes }) =>
      copies === need.copies && nodes.length === size && nodes.every((node) => sound.has(node)),
  );
}

/**
 * Returns the nodes of a further team if some nodes are in fewer teams than others. Nine nodes get
 * three teams of three. Where the number does not divide, teams overlap, up to one for each node.
 */
export function newTeam(landscape: Landscape, need: Need): Incarnation[] | null {
  const sound = soundNodes(landscape, need);
  const own = landscape.teams.filter(({ copies }) => copies === need.copies);
  const shareOf = ({ incarnation }: Member): number =>
    own.filter(({ nodes }) => nodes.includes(incarnation)).length;
  const shares = sound.map(shareOf);
  const isEven = Math.min(...shares) === Math.max(...shares);
  const areEnough = isEven || soundTeams(landscape, need).length >= sound.length;
  if (sound.length < need.copies || (areEnough && !shares.includes(0))) return null;
  const load: Cost = ({ incarnation }) => landscape.loadOf(incarnation);
  const nodes = cheapest(sound, need.copies, [inSameZone, shareOf, load]);
  return own.some((team) => areSameNodes(team.nodes, nodes)) ? null : nodes;
}

/** Returns the sound nodes with the least load, over the zones. They may be too few for a team. */
export function lightestNodes(landscape: Landscape, need: Need): Incarnation[] {
  const load: Cost = ({ incarnation }) => landscape.loadOf(incarnation);
  return cheapest(soundNodes(landscape, need), need.copies, [inSameZone, load]);
}

/** Returns the sum of the loads of a team's nodes. */
export function loadOfTeam(landscape: Landscape, { nodes }: Pick<Team, 'nodes'>): number {
  return nodes.reduce((sum, node) => sum + landscape.loadOf(node), 0);
}

function soundNodes(landscape: Landscape, need: Need): Member[] {
  return landscape.eligible.filter(
    (one) =>
      rankOf(landscape, one, need, false) === RANK.fit &&
      landscape.isComfortable(one.incarnation, need),
  );
}

/** A node that `isInTeam` keeps its rank during a short absence. */
function rankOf(landscape: Landscape, member: Member, need: Need, isInTeam: boolean): number {
  const { presence, catalog } = landscape;
  const { incarnation: node } = member;
  if (!mayKeepCopies(member) || catalog.departures.has(node)) return RANK.leavingWithCopy;
  if (!landscape.hasRoom(node, need)) return RANK.full;
  const isLost = presence.lost.has(node);
  if (isLost || !(isInTeam || presence.isPresent(node))) {
    if (need.holders.includes(node)) return RANK.absentWithCopy;
    return isLost ? RANK.lost : RANK.absent;
  }
  if (catalog.drains.has(node)) return RANK.drained;
  return landscape.isAvoided(node, need) ? RANK.avoided : RANK.fit;
}

function inSameZone({ zone }: Member, chosen: readonly Member[]): number {
  return chosen.filter((one) => one.zone === zone).length;
}

/** Takes `count` candidates one by one. Each cost decides only among those that are tied so far. */
function cheapest(
  candidates: readonly Member[],
  count: number,
  costs: readonly Cost[],
): Incarnation[] {
  const chosen: Member[] = [];
  while (chosen.length < Math.min(count, candidates.length)) {
    let best = candidates.filter((one) => !chosen.includes(one));
    for (const cost of costs) {
      if (best.length === 1) break;
      const values = best.map((one) => cost(one, chosen));
      const least = Math.min(...values);
      best = best.filter((_, at) => values[at] === least);
    }
    chosen.push(best[0] as Member);
  }
  return chosen.map(({ incarnation }) => incarnation);
}
