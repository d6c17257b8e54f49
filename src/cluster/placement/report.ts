/** Describes the placement for an operator. Nothing here does I/O. */

import type { Incarnation } from '../../base/pure/ids.ts';
import type { Moves, NodePlacement, PlacementReport } from '../../base/pure/placement.ts';
import type { Member } from '../../replication/raft/config.ts';
import { type Cohort, cohortsIn } from '../catalog/placement/cohorts.ts';
import { destinationOf, hasMajority, manyAbsent } from '../catalog/placement/next-moves.ts';
import { areSameNodes, idsIn, mayHave, type Presence } from '../catalog/placement/placement.ts';
import { type Landscape, landscapeOf, repaired, teamFor } from '../catalog/placement/teams.ts';
import type { Catalog } from '../catalog/records.ts';

/** How many names a list of moves shows. */
const NAMES_MAX = 5;

/** A cohort, where it is, and where it will be. */
interface Journey extends Cohort {
  readonly from: readonly Incarnation[];
  readonly to: readonly Incarnation[];
  readonly isMoving: boolean;
  readonly isDue: boolean;
}

/** Reports on `catalog`, with the teams as the reconciler is about to staff them. */
export function reportOn(given: Catalog, presence: Presence): PlacementReport {
  const catalog = staffed(given, presence);
  const landscape = landscapeOf(catalog, presence);
  const { members } = presence;
  const journeys = cohortsIn(catalog).map((cohort) => journeyOf(catalog, landscape, cohort));
  const due = journeys.filter(({ isDue }) => isDue);
  const movesOf = ({ from, to, records }: Journey): Moves => ({
    from: idsIn(from, members),
    to: idsIn(to, members),
    databases: records.size,
    names: namesIn(records),
  });
  const lacks = ({ sample, from }: Journey): boolean =>
    from.filter((node) => presence.isPresent(node)).length < sample.settings.copies;
  return {
    nodes: members.map((member) => nodeOf(member, { catalog, landscape, journeys })),
    teams: landscape.teams
      .map(({ id, copies, nodes }) => ({
        id,
        copies,
        nodes: idsIn(nodes, members),
        databases: landscape.counts.get(id) ?? 0,
      }))
      .filter(({ databases }) => databases > 0),
    moving: due.filter(({ isMoving }) => isMoving).map(movesOf),
    waiting: due.filter(({ isMoving }) => !isMoving).map(movesOf),
    remaining: countOf(due),
    lacking: countOf(journeys.filter(lacks)),
    problems: [...pauseOf(landscapeOf(given, presence)), ...problemsOf(landscape, journeys)],
  };
}

/** Returns how many databases lack a copy on a present node. */
export function lackingIn(catalog: Catalog, presence: Presence): number {
  const lacks = ({ sample: { placement, settings } }: Cohort): boolean =>
    placement !== null &&
    placement.nodes.filter((node) => presence.isPresent(node)).length < settings.copies;
  return countOf(cohortsIn(catalog).filter(lacks));
}

function staffed(catalog: Catalog, presence: Presence): Catalog {
  const teams = new Map(catalog.teams);
  for (const team of catalog.teams.values()) {
    const nodes = repaired(landscapeOf({ ...catalog, teams }, presence), team);
    teams.set(team.id, { ...team, nodes });
  }
  return { ...catalog, teams };
}

function journeyOf(catalog: Catalog, landscape: Landscape, cohort: Cohort): Journey {
  const { placement, settings } = cohort.sample;
  const all = landscape.members.map(({ incarnation }) => incarnation);
  const from = placement?.nodes ?? all;
  const destination = destinationOf(catalog, cohort.sample, landscape.presence);
  const to =
    destination === null
      ? all
      : (destination ?? teamFor(landscape, settings.copies)?.nodes ?? from);
  const isMoving = (placement?.goal ?? null) !== null;
  const isSettled = placement !== null && destination !== null && areSameNodes(from, to);
  return { ...cohort, from, to, isMoving, isDue: isMoving || !isSettled };
}

function nodeOf(
  member: Member,
  {
    catalog,
    landscape,
    journeys,
  }: { catalog: Catalog; landscape: Landscape; journeys: readonly Journey[] },
): NodePlacement {
  const { id, zone, role, incarnation } = member;
  let state: NodePlacement['state'] = 'ready';
  if (role === 'leaving') state = 'leaving';
  else if (catalog.drains.has(incarnation)) state = 'drained';
  else if (!landscape.presence.isPresent(incarnation)) state = 'absent';
  else if (!landscape.eligible.includes(member)) state = 'unsuited';
  const has = ({ sample: { placement } }: Journey): boolean =>
    placement === null || mayHave(placement).includes(incarnation);
  // A database that returns to all nodes no longer counts once it has arrived.
  const willHave = ({ sample, to }: Journey): boolean =>
    sample.settings.copies > 0 && to.includes(incarnation);
  const planned = countOf(journeys.filter(willHave));
  return { id, zone, state, databases: countOf(journeys.filter(has)), planned };
}

function pauseOf(landscape: Landscape): string[] {
  const absent = idsIn(manyAbsent(landscape), landscape.members).join(', ');
  const remedy = 'Start them, or drain those that are lost';
  return absent === '' ? [] : [`No move begins while ${absent} are absent. ${remedy}`];
}

function problemsOf(landscape: Landscape, journeys: readonly Journey[]): string[] {
  const { members, presence, eligible, teams, counts } = landscape;
  const problems: string[] = [];
  for (const {
    sample: { placement },
    records,
  } of journeys) {
    if (placement === null || hasMajority(placement, presence)) continue;
    const names = `${namesIn(records).join(', ')}${records.size > NAMES_MAX ? ' and others' : ''}`;
    const nodes = idsIn(placement.nodes, members).join(', ') || 'no node';
    const remedy = 'If they are lost, load or drop each database with the option "force"';
    problems.push(`${names}: on ${nodes}, without a majority. Start their nodes. ${remedy}`);
  }
  for (const { id, incarnation } of members.filter((one) => !presence.isPresent(one.incarnation)))
    if (journeys.some(({ from, to }) => to.includes(incarnation) && !from.includes(incarnation)))
      problems.push(`Moves wait for ${id}, which is absent. Start it, drain it, or add a node`);
  const unfit = members.filter((member) => !eligible.includes(member));
  for (const { id, incarnation } of unfit)
    if (teams.some((team) => counts.has(team.id) && team.nodes.includes(incarnation)))
      problems.push(`No other node can take the copies of ${id}. Start or add one`);
  return problems;
}

function namesIn(records: Cohort['records']): string[] {
  return [...records.values().take(NAMES_MAX)].flatMap(({ name }) => name ?? []);
}

function countOf(cohorts: readonly Cohort[]): number {
  return cohorts.reduce((sum, { records }) => sum + records.size, 0);
}
