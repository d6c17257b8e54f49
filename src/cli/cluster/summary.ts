/** Condenses the answers of the nodes to the document that `quorlite status --json` prints. */

import type { CommitLimits, DiskUse, PlacementCounts } from '../../base/pure/node-figures.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import type { ApplicationSighting } from '../doctor/application.ts';
import { withoutEffects } from '../doctor/causes.ts';
import { judgeCluster, placementSeen } from '../doctor/checks.ts';
import type { Finding } from '../doctor/finding.ts';
import { found } from '../doctor/listed.ts';
import { isOlder, type Observation } from '../doctor/observe.ts';
import { sightVolumes, type VolumeSighting } from '../doctor/volumes.ts';
import type { Survey, Surveyed } from './survey.ts';

/** One member. A number is null if the node that knows it could not be asked, or is older. */
export interface NodeSummary {
  readonly id: string;
  readonly url: string;
  readonly version: string;
  readonly voter: boolean;
  /** Present for a voter that stores no data. */
  readonly witness?: true;
  /** Whether it answers this command or another node, and is not cut off. */
  readonly up: boolean;
  /** Present if it runs, but is connected to none of the other nodes that run. */
  readonly cutOff?: true;
  /** How many of the databases in use it leads. */
  readonly leads: number | null;
  /** How many log entries of those databases it lacks. */
  readonly lagEntries: number | null;
  readonly diskFreeBytes: number | null;
  /** Absent if unknown. */
  readonly diskUse?: DiskUse;
  /** Present if it has mounted a volume. Only disks count, so all its volumes have the same. */
  readonly largestCommits?: CommitLimits;
  /** The age of its last pass over all its files; null before the first. Absent if unknown. */
  readonly checkedAgoMs?: number | null;
}

/** The archive. Only its writer knows its state. */
export interface ArchiveSummary {
  readonly url: string;
  readonly writer: string | null;
  readonly healthy: boolean | null;
  readonly lagMs: number | null;
  /** How long ago the writer had read all objects. Absent if it has not yet. */
  readonly passAgeMs?: number;
}

/** The state of a cluster. */
export interface Summary {
  /** Whether the running nodes can serve each database, and `main` has a leader. */
  readonly available: boolean;
  /** The leader of `main`. */
  readonly leader: string | null;
  readonly databases: number;
  /** Whether more databases may be in use than `leads` and `lagEntries` cover. */
  readonly partial: boolean;
  readonly nodes: readonly NodeSummary[];
  readonly archive: ArchiveSummary | null;
  /** Absent if no database has the setting `copies`. */
  readonly placement?: PlacementCounts;
  /** Absent if the cluster has none. */
  readonly application?: ApplicationSighting;
  /** Absent if the cluster has none. */
  readonly volumes?: readonly VolumeSighting[];
  /** Absent if no node of release 0.7 or newer gave it. Its lists have only the first names. */
  readonly redundancy?: RedundancyReport;
  readonly problems: readonly Finding[];
}

/** Summarizes a survey. */
export function summaryOf(survey: Survey): Summary {
  const { nodes: surveyed, databases, application = null } = survey;
  const redundancy = survey.redundancy.kind === 'seen' ? survey.redundancy.report : null;
  const seen = surveyed.flatMap((one) => observationOf(one) ?? []);
  const nodes = surveyed.map((one) => nodeOf(one, seen, surveyed));
  const canServe = redundancy === null ? hasMajority(nodes) : redundancy.state !== 'unavailable';
  const leader = leaderOf(surveyed);
  const placement = placementSeen(seen);
  const volumes = sightVolumes(seen);
  return {
    available: canServe && leader !== null,
    leader,
    databases,
    partial: seen.some(({ status }) => status.figures?.partial === true),
    nodes,
    archive: archiveOf(seen),
    ...(placement === null ? {} : { placement }),
    ...(application === null ? {} : { application }),
    ...(volumes.length === 0 ? {} : { volumes }),
    ...(redundancy === null ? {} : { redundancy }),
    problems: problemsIn(survey, seen),
  };
}

/** Nodes of release 0.6 make no report on redundancy, so they can only be counted. */
function hasMajority(nodes: readonly NodeSummary[]): boolean {
  const voters = nodes.filter(({ voter }) => voter);
  return 2 * voters.filter(({ up }) => up).length > voters.length;
}

function observationOf({ sighting }: Surveyed): Observation | null {
  return sighting.kind === 'seen' ? sighting.observation : null;
}

function isRunning({ member, sighting }: Surveyed): boolean {
  return member.reachable || sighting.kind === 'seen';
}

function isCutOff(node: Surveyed, all: readonly Surveyed[]): boolean {
  const own = observationOf(node);
  if (own === null || own.connected > 0) return false;
  return all.some((other) => other !== node && isRunning(other));
}

function isUp(node: Surveyed, all: readonly Surveyed[]): boolean {
  return isRunning(node) && !isCutOff(node, all);
}

/** If the node that listed the members is cut off itself, its errors for the others say why. */
function errorOf({ member }: Surveyed, all: readonly Surveyed[]): string {
  const other = all.find((one) => isRunning(one) && !one.member.reachable);
  return member.error || other?.member.error || 'not connected';
}

function nodeOf(
  surveyed: Surveyed,
  seen: readonly Observation[],
  all: readonly Surveyed[],
): NodeSummary {
  const { id, url, version, voter, witness } = surveyed.member;
  const own = observationOf(surveyed);
  const up = isUp(surveyed, all);
  // Only leaders report lag. They do not know how much a node has that is down.
  const lags = seen
    .flatMap(({ status }) => status.figures?.lags ?? [])
    .filter(({ member }) => member === id);
  const leads = own?.status.figures?.leads ?? null;
  const diskUse = own?.status.figures?.diskUse;
  const largestCommits = own?.status.figures?.volumes.flatMap((one) => one.largestCommits ?? [])[0];
  const isLagKnown = up && !seen.some(isOlder) && (lags.length > 0 || (leads ?? 0) > 0);
  return {
    id,
    url,
    version,
    voter,
    ...(witness && { witness }),
    up,
    ...(isCutOff(surveyed, all) && { cutOff: true }),
    leads,
    lagEntries: isLagKnown ? lags.reduce((sum, { entries }) => sum + entries, 0) : null,
    diskFreeBytes: own?.status.figures?.diskFreeBytes ?? null,
    ...(diskUse && { diskUse }),
    ...(largestCommits && { largestCommits }),
    ...(own?.status.scrub && { checkedAgoMs: own.status.scrub.lastPassAgeMs }),
  };
}

/** A node's own word counts more than that of another. Of two leaders, one has an outdated term. */
function leaderOf(surveyed: readonly Surveyed[]): string | null {
  const claims = surveyed.flatMap((one) => {
    const { id, leader, reachable } = one.member;
    const own = observationOf(one);
    if (own === null) return leader && reachable ? [{ id, term: 0 }] : [];
    const { state, term } = own.status.store.raft;
    return state === 'Leader' ? [{ id, term }] : [];
  });
  return claims.sort((a, b) => b.term - a.term)[0]?.id ?? null;
}

function archiveOf(seen: readonly Observation[]): ArchiveSummary | null {
  const all = seen.flatMap(({ status: { archive, store } }) =>
    archive === undefined ? [] : [{ ...archive, id: store.node_id }],
  );
  const writer = all.find(({ isWriter }) => isWriter);
  if (writer !== undefined) {
    const { url, id, isHealthy = null, lagMs, passAgeMs } = writer;
    return {
      url,
      writer: id,
      healthy: isHealthy,
      lagMs,
      ...(passAgeMs !== undefined && { passAgeMs }),
    };
  }
  const [other] = all;
  return other === undefined ? null : { url: other.url, writer: null, healthy: null, lagMs: null };
}

/** Returns the errors of the checks, and then their warnings. */
function problemsIn(survey: Survey, seen: readonly Observation[]): Finding[] {
  const { nodes: surveyed, redundancy, application = null } = survey;
  const members = surveyed.map((one) => ({
    ...one.member,
    reachable: isUp(one, surveyed),
    error: errorOf(one, surveyed),
  }));
  const unseen = surveyed.filter(isRunning).flatMap(({ member: { id, url }, sighting }) => {
    if (sighting.kind === 'seen') return [];
    const message = `This command cannot ask ${url || 'the node'}: ${sighting.reason}`;
    return found({ kind: 'node-unchecked', message }, id);
  });
  const all = withoutEffects(judgeCluster({ members, seen, unseen, redundancy, application }));
  return (['error', 'warning'] as const).flatMap((wanted) =>
    all.filter(({ level }) => level === wanted),
  );
}
