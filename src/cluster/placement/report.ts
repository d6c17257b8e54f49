/** Describes the placement for an operator. Nothing here does I/O. */

import type { Incarnation } from '../../base/pure/ids.ts';
import type { PlacementCounts } from '../../base/pure/node-figures.ts';
import type { Moves, NodePlacement, PlacementReport } from '../../base/pure/placement.ts';
import type { Member } from '../../replication/raft/config.ts';
import { noRoomText } from '../catalog/placement/check.ts';
import { addTo, type Landscape } from '../catalog/placement/landscape.ts';
import { hasMajority, manyAbsent } from '../catalog/placement/next-moves.ts';
import {
  areSameNodes,
  idsIn,
  mayHave,
  type Presence,
  SMALL_BYTES,
  targetsOf,
} from '../catalog/placement/placement.ts';
import { type Journey, planPlacement } from '../catalog/placement/plan.ts';
import type { Catalog } from '../catalog/records.ts';

/** How many names a list of moves shows. */
const NAMES_MAX = 5;

/** A journey, with the nodes on which it begins and ends. */
interface Leg extends Journey {
  readonly from: readonly Incarnation[];
  readonly to: readonly Incarnation[];
  readonly state: 'moving' | 'waiting' | 'staying';
}

/** Reports on `catalog`, with the teams that the reconciler is about to assign. */
export function reportOn(catalog: Catalog, presence: Presence): PlacementReport {
  const { landscape, journeys } = planPlacement(catalog, presence);
  const { members } = presence;
  const legs = journeys.map((journey) => legOf(journey, presence));
  const movesOf = ({ from, to, records }: Leg): Moves => ({
    from: idsIn(from, members),
    to: idsIn(to, members),
    databases: records.size,
    names: namesIn(records),
  });
  const byTeam = Map.groupBy(legs, ({ destination, sample }) =>
    destination.kind === 'team' ? destination.team.id : sample.team,
  );
  const bytes = bytesByNode(landscape, legs);
  const { remaining, lacking, stuck } = countsOf(legs, presence);
  return {
    nodes: members.map((member) => ({
      ...nodeOf(member, landscape, legs),
      bytes: bytes.get(member.incarnation) ?? 0,
    })),
    teams: landscape.teams.flatMap(({ id, copies, nodes }) => {
      const own = byTeam.get(id);
      return own ? { id, copies, nodes: idsIn(nodes, members), databases: countOf(own) } : [];
    }),
    moving: legs.filter(({ state }) => state === 'moving').map(movesOf),
    waiting: legs.filter(({ state }) => state === 'waiting').map(movesOf),
    remaining,
    lacking,
    stuck,
    problems: [
      ...pauseOf(landscape),
      ...legs.flatMap((leg) => problemOf(leg, landscape) ?? []),
      ...problemsOfNodes(landscape, legs),
    ],
  };
}

/** Returns only the numbers of the report. */
export function countsIn(catalog: Catalog, presence: Presence): PlacementCounts {
  const legs = planPlacement(catalog, presence).journeys.map((one) => legOf(one, presence));
  return countsOf(legs, presence);
}

function countsOf(legs: readonly Leg[], presence: Presence): PlacementCounts {
  const lacks = ({ sample, from }: Leg): boolean =>
    from.filter((node) => presence.isPresent(node)).length < sample.settings.copies;
  const isStuck = ({ sample, tooFull }: Leg): boolean =>
    sample.placement?.stuck === true || tooFull.length > 0;
  return {
    databases: countOf(legs),
    lacking: countOf(legs.filter(lacks)),
    remaining: countOf(legs.filter((leg) => leg.state !== 'staying' || isStuck(leg))),
    stuck: countOf(legs.filter(isStuck)),
  };
}

function legOf(journey: Journey, { members }: Presence): Leg {
  const { destination } = journey;
  const { placement } = journey.sample;
  const all = members.map(({ incarnation }) => incarnation);
  const from = placement?.nodes ?? all;
  const isForAll = destination.kind === 'all nodes';
  const to = destination.kind === 'team' ? destination.nodes : isForAll ? all : from;
  if (placement !== null && placement.goal !== null)
    return { ...journey, from, to, state: 'moving' };
  const stays = placement !== null && !isForAll && areSameNodes(from, to);
  return { ...journey, from, to, state: stays ? 'staying' : 'waiting' };
}

/** Only the sizes above `SMALL_BYTES` are listed, so this does not visit every database. */
function bytesByNode(
  { catalog, presence }: Landscape,
  legs: readonly Leg[],
): Map<Incarnation, number> {
  const sums = new Map<Incarnation, number>();
  for (const { sample, records } of legs)
    addTo(sums, sample.placement?.nodes ?? [], records.size * SMALL_BYTES);
  for (const [id, bytes] of presence.sizes)
    addTo(sums, catalog.databases.get(id)?.placement?.nodes ?? [], bytes - SMALL_BYTES);
  return sums;
}

function nodeOf(member: Member, landscape: Landscape, legs: readonly Leg[]): NodePlacement {
  const { catalog, presence, eligible } = landscape;
  const { id, zone, role, incarnation } = member;
  let state: NodePlacement['state'] = 'ready';
  if (role === 'leaving') state = 'leaving';
  else if (catalog.drains.has(incarnation)) state = 'drained';
  else if (!presence.isPresent(incarnation)) state = 'absent';
  else if (!eligible.includes(member) || presence.lost.has(incarnation)) state = 'unsuited';
  const has = ({ sample: { placement } }: Leg): boolean =>
    placement === null || mayHave(placement).includes(incarnation);
  // A database that returns to all nodes no longer counts once it has arrived.
  const willHave = ({ sample, to }: Leg): boolean =>
    sample.settings.copies > 0 && to.includes(incarnation);
  const planned = countOf(legs.filter(willHave));
  return { id, zone, state, databases: countOf(legs.filter(has)), planned };
}

function pauseOf(landscape: Landscape): string[] {
  const absent = idsIn(manyAbsent(landscape), landscape.presence.members).join(', ');
  const remedy = 'Start them, or drain those that are lost';
  return absent === '' ? [] : [`No move begins while ${absent} are absent. ${remedy}`];
}

function problemOf({ sample, records, tooFull }: Leg, landscape: Landscape): string | null {
  const { presence } = landscape;
  const { placement } = sample;
  if (placement === null) return null;
  const names = `${namesIn(records).join(', ')}${records.size > NAMES_MAX ? ' and others' : ''}`;
  const textOf = (nodes: readonly Incarnation[]): string =>
    idsIn(nodes, presence.members).join(', ');
  if (!hasMajority(placement, presence)) {
    const nodes = textOf(placement.nodes) || 'no node';
    const remedy = 'If they are lost, load or drop each database with the option "force"';
    return `${names}: on ${nodes}, without a majority. Start their nodes. ${remedy}`;
  }
  if (placement.stuck === true) {
    const to = textOf(targetsOf(placement)) || textOf(placement.goal ?? []);
    return `${names}: the move to ${to} makes no progress. Check the logs there, or add a node`;
  }
  if (tooFull.length === 0) return null;
  const bytes = records.values().reduce((most, { id }) => Math.max(most, landscape.sizeOf(id)), 0);
  return `${names}: ${noRoomText(landscape, tooFull, bytes)}`;
}

function problemsOfNodes({ presence, eligible }: Landscape, legs: readonly Leg[]): string[] {
  const problems: string[] = [];
  for (const member of presence.members) {
    const { id, incarnation } = member;
    const own = legs.filter(({ to }) => to.includes(incarnation));
    if (!presence.isPresent(incarnation) && own.some(({ from }) => !from.includes(incarnation)))
      problems.push(`Moves wait for ${id}, which is absent. Start it, drain it, or add a node`);
    if (!eligible.includes(member) && own.some(({ sample }) => sample.settings.copies > 0))
      problems.push(`No other node can take the copies of ${id}. Start or add one`);
  }
  return problems;
}

function namesIn(records: Journey['records']): string[] {
  return [...records.values().take(NAMES_MAX)].flatMap(({ name }) => name ?? []);
}

function countOf(journeys: readonly Journey[]): number {
  return journeys.reduce((sum, { records }) => sum + records.size, 0);
}
