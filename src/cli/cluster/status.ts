import { applicationText } from '../../base/pure/application-report.ts';
import type { PlacementCounts } from '../../base/pure/node-figures.ts';
import { sh } from '../../base/pure/sh.ts';
import { isAlarming, redundancyProblemsOf, survivalText } from '../../cluster/redundancy/advice.ts';
import { REPORTED_MAX } from '../../database/requests/report.ts';
import { claimList } from '../../volume/core/claim-name.ts';
import { withPassword } from '../connect.ts';
import { standbysText } from '../doctor/application.ts';
import type { Finding } from '../doctor/finding.ts';
import { ageText, bytesText, columnLines, countText, print } from '../output.ts';
import { commitLimitsText, diskUseText } from '../space-text.ts';
import { roleOf } from './members.ts';
import type { ViewOptions } from './options.ts';
import { type ArchiveSummary, type Summary, summaryOf } from './summary.ts';
import { survey } from './survey.ts';

const HEAD = ['NODE', 'STATE', 'ROLE', 'LEADS', 'LAG', 'DISK FREE', 'VERSION', 'URL'];

/** Further unprotected paths share a line, so that the status fits a screen. */
const PATHS_MAX = 10;

/** `quorlite status`: resolves with exit code 1 if any data is unavailable, damaged or at risk. */
export async function status(options: ViewOptions): Promise<number> {
  const summary = summaryOf(await survey(await withPassword(options), options.timeout));
  print(options, summary, statusLines(summary));
  const { available, redundancy } = summary;
  const isInDanger = redundancy !== undefined && isAlarming(redundancy.state);
  return available && !isInDanger ? 0 : 1;
}

/** Formats a summary. The number of lines follows the nodes, and not the databases. */
export function statusLines(summary: Summary): readonly string[] {
  const { leader, databases, partial, nodes, archive, placement, problems } = summary;
  const rows = nodes.map(
    ({ id, url, version, up, cutOff, leads, lagEntries, diskFreeBytes, ...role }) => [
      id,
      up ? 'up' : downText(cutOff),
      roleOf({ ...role, leader: id === leader }),
      countText(leads),
      countText(lagEntries),
      diskFreeBytes === null ? '-' : bytesText(diskFreeBytes),
      version || '-',
      url || '-',
    ],
  );
  const covered = partial ? ` (LEADS and LAG cover only ${REPORTED_MAX} of those in use)` : '';
  return [
    headlineOf(summary),
    ...applicationLines(summary),
    '',
    ...columnLines([HEAD, ...rows]),
    '',
    `Databases: ${countText(databases)}${covered}`,
    ...(placement === undefined ? [] : [`Placement: ${placementText(placement)}`]),
    ...spaceLines(summary),
    ...volumeLines(summary),
    ...claimLines(summary),
    ...redundancyLines(summary),
    ...checkLines(summary),
    `Archive:   ${archiveText(archive)}`,
    ...problemLines(problems),
  ];
}

function downText(cutOff: true | undefined): string {
  return cutOff ? 'CUT OFF' : 'DOWN';
}

function headlineOf(summary: Summary): string {
  const { leader, nodes } = summary;
  const voters = nodes.filter(({ voter }) => voter);
  const up = voters.filter((voter) => voter.up).length;
  const state = stateText(summary);
  const led = leader === null ? 'main has no leader' : `${leader} leads main`;
  return `The cluster is ${state}: ${up} of ${voters.length} voters are up, and ${led}.`;
}

function stateText({ available, leader, redundancy }: Summary): string {
  if (available && redundancy?.state === 'at-risk') return 'available, but AT RISK';
  if (available) return redundancy?.state === 'damaged' ? 'available, but DAMAGED' : 'available';
  const servesSome = redundancy?.groups.some((one) => one.catalog && one.state !== 'unavailable');
  return leader !== null && servesSome === true ? 'PARTLY UNAVAILABLE' : 'UNAVAILABLE';
}

function redundancyLines({ redundancy }: Summary): string[] {
  if (redundancy === undefined) return ['Copies:    not checked'];
  const keepers = redundancy.nodes.filter(
    ({ state, keptBytes }) => state !== 'silent' && keptBytes > 0,
  );
  const urgent = redundancyProblemsOf(redundancy).filter(({ state }) => isAlarming(state));
  return [
    `Copies:    ${survivalText(redundancy)}`,
    ...urgent.map(({ remedy }) => `To do:     ${remedy}`),
    ...keepers.map(
      ({ id, keptBytes }) =>
        `Witness:   ${id} keeps ${bytesText(keptBytes)} for a node that is behind`,
    ),
  ];
}

function applicationLines({ application }: Summary): string[] {
  if (application === undefined || application.state === 'unknown') return [];
  const { nodes } = application;
  const failures = nodes.reduce((sum, one) => sum + one.failures, 0);
  const standbys = nodes[0]?.everywhere ? '' : ` ${standbysText(application)}.`;
  return [`${applicationText(application)}.${standbys} Failures: ${countText(failures)}.`];
}

/** Shows the fullest disk, and the commits on each node that has mounted a volume. */
function spaceLines({ nodes }: Summary): string[] {
  const disks = nodes.flatMap(({ id, diskUse }) => (diskUse ? { id, diskUse } : []));
  const fullest = disks.sort((a, b) => a.diskUse.freeBytes - b.diskUse.freeBytes).slice(0, 1);
  return [
    ...fullest.map(({ id, diskUse }) => `Disk:      ${diskUseText(id, diskUse)}`),
    ...nodes.flatMap(({ id, largestCommits }) =>
      largestCommits ? `Commits:   on ${id}, ${commitLimitsText(largestCommits)}` : [],
    ),
  ];
}

/** The line on the application covers its only volume. */
function volumeLines({ volumes, application }: Summary): string[] {
  if (volumes === undefined || (volumes.length === 1 && application !== undefined)) return [];
  const mounted = volumes.filter(({ state }) => state === 'mounted').length;
  return [`Volumes:   ${volumes.length}, ${mounted} mounted`];
}

function claimLines({ volumes = [] }: Summary): string[] {
  const claims = volumes.flatMap(({ claim, state }) => {
    if (claim === undefined) return [];
    return state === 'mounted' ? claim : `${claim} (${state})`;
  });
  return claims.length === 0 ? [] : [`Claims:    ${claimList(claims)}`];
}

/** The age is that of the node whose last whole pass is the oldest. */
function checkLines({ nodes }: Summary): string[] {
  const known = nodes.filter(({ checkedAgoMs }) => checkedAgoMs !== undefined);
  const unchecked = known.filter(({ checkedAgoMs }) => checkedAgoMs === null);
  const namesOf = (some: Summary['nodes']): string => some.map(({ id }) => id).join(', ');
  if (known.length === 0) return [];
  if (unchecked.length > 0) return [`Checked:   no complete pass yet on ${namesOf(unchecked)}`];
  const ageMs = Math.max(...known.map(({ checkedAgoMs }) => Number(checkedAgoMs)));
  const where = known.length === nodes.length ? '' : ` of ${namesOf(known)}`;
  return [`Checked:   all files${where}, ${ageText(ageMs)} ago`];
}

function placementText({ databases, lacking, remaining }: PlacementCounts): string {
  const state = `${countText(lacking)} lacking a copy, ${countText(remaining)} yet to move`;
  return `${countText(databases)} with copies, ${state}`;
}

function archiveText(archive: ArchiveSummary | null): string {
  if (archive === null) return 'none';
  const { url, writer, healthy, lagMs, passAgeMs } = archive;
  if (lagMs === null) return `${url}, no writer found`;
  const state = healthy === true ? 'healthy, ' : '';
  const pass =
    passAgeMs === undefined ? 'not all checked yet' : `all checked ${ageText(passAgeMs)} ago`;
  return `${url}, ${state}${Math.round(lagMs / 1000)} s behind, written by ${writer}, ${pass}`;
}

/** A problem may concern many databases and many nodes. It gets one line for each path. */
function problemLines(problems: readonly Finding[]): string[] {
  if (problems.length === 0) return [];
  const named = problems.filter(({ path }) => path !== undefined).slice(0, PATHS_MAX);
  const kinds = Map.groupBy(problems, (one) =>
    named.includes(one) || one.id !== undefined ? one : `${one.check} ${one.kind} ${one.node}`,
  );
  const firsts = [...kinds.values()].map(([first, ...more]) => {
    const { level, node, message, id } = first as Finding;
    if (id !== undefined)
      return { level, node, text: `${message}. To dismiss it: ${sh`quorlite dismiss ${id}`}` };
    return {
      level,
      node,
      text: more.length === 0 ? message : `${message} (and ${more.length} more)`,
    };
  });
  const lines = [...Map.groupBy(firsts, ({ text }) => text)].map(([text, same]) => {
    const nodes = same.flatMap(({ node }) => node ?? []).join(', ');
    return `${same[0]?.level.padEnd(9)}${nodes === '' ? '' : `${nodes}: `}${text}`;
  });
  return ['', ...lines, '', '`quorlite doctor cluster` says what to do.'];
}
