import type { KubernetesProblem, UnprotectedFile } from '../../base/pure/application-report.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import { STARVED } from '../../base/pure/starvation.ts';
import { AGREED_MS } from '../../cluster/clock/agreement.ts';
import { namesText } from '../../cluster/redundancy/advice.ts';
import { removalObstacleOf } from '../../cluster/redundancy/removal-rules.ts';
import type { OpenVolume } from '../../node/local-users.ts';
import { problemsOf, type Reported } from '../../programs/sidecar/health.ts';
import type { NodeInfo } from '../../sdk/remote/administration.ts';
import { ofKind } from './causes.ts';
import { judgeCredentials } from './credentials.ts';
import { judgeSpace, judgeSync } from './disk.ts';
import { type Finding, judge } from './finding.ts';
import { judgeIdentity } from './identity.ts';
import { findingOfProblem } from './listed.ts';
import { type CheckedSeries, judgeMetrics, samplesOf } from './metrics.ts';
import type { Observation } from './observe.ts';
import { judgeVolumes } from './volumes.ts';

/**
 * A warning is shown if a node's clock differs from this machine's by more than this. Replication
 * does not need synchronized clocks, but `datetime('now')` and certificate expiry checks do.
 */
const OFFSET_MS_MAX = 1000;

/** A sync that takes longer is an error, even if no other disk is faster. */
const SYNC_S_MAX = 10;

/** Checks the reachability and the versions in one node's list of cluster members. */
export function judgeMembers(
  members: readonly NodeInfo[],
  report: RedundancyReport | null,
): readonly Finding[] {
  const known = members.filter(({ version }) => version !== '');
  const mayRemove = (id: string): boolean =>
    report === null || removalObstacleOf(report, id, false) === null;
  return [
    ...members
      .filter(({ reachable }) => !reachable)
      .map(({ id, peerAddress, error }): Finding => ({
        level: 'error',
        check: 'address',
        kind: 'node-down',
        node: id,
        message: `The cluster cannot reach ${peerAddress}: ${error}`,
        advice: `${remedyFor(error, mayRemove(id))}. ${runbook('MemberMissing')}`,
      })),
    ...judgeEqual(
      'version',
      'quorlite',
      known.map(({ id, version }) => [id, version]),
    ),
  ];
}

/** Counts the voters that are reachable. What follows from that is in the report on redundancy. */
export function judgeQuorum(members: readonly NodeInfo[]): Finding {
  const voters = members.filter(({ voter }) => voter);
  const reached = voters.filter(({ reachable }) => reachable).length;
  const finding = judge(
    'quorum',
    `${reached} of ${voters.length} voters are reachable`,
    [
      voters.length === 0,
      'error',
      'The node has not joined a cluster. Check --join and the node log.',
    ],
    [2 * reached <= voters.length, 'error', `Start all voting nodes. ${runbook('NoLeader')}`],
  );
  return ofKind('too-few-voters', finding);
}

/** Checks one node's metrics and clock offset. Other findings name the `down` members. */
export function judgeNode(observation: Observation, down: number = 0): readonly Finding[] {
  const { status, metrics, offsetMs, roundTripMs } = observation;
  const one = (name: CheckedSeries): number => samplesOf(metrics, name)[0]?.value ?? 0;
  const listed = (status.problems ?? []).map(findingOfProblem);
  if (one('members') === 0) {
    return [
      ...listed,
      judge('quorum', 'The node has not joined a cluster', [
        true,
        'error',
        'Check --join and the node log.',
      ]),
    ];
  }
  const syncs = one('journal_sync_duration_seconds_count');
  const [connected, others] = [one('members_connected'), one('members') - 1];
  const offset = `${Math.round(offsetMs)} ± ${Math.ceil(roundTripMs / 2)} ms`;
  const problems = [
    judgeMetrics(observation),
    ...judgeIdentity(metrics),
    ...judgeClock(one('clock_offset_seconds'), one('clock_steps_back_total')),
    ofKind('disk-sick', judgeProgress(one('disk_sick') > 0, one('disk_wait_seconds'))),
    ofKind('starved', judgeProcessor(one('processor_starved') > 0)),
    ofKind(
      'disk-full',
      judge('space', 'The node rejects writes because its disk is almost full', [
        one('disk_low') > 0,
        'error',
        `Free some space. ${runbook('DiskFull')}`,
      ]),
    ),
    ofKind(
      'disconnected',
      judge('address', `The node is connected to ${connected} of ${others} other members`, [
        connected < others - down,
        'warning',
        `If no error names the cause, check the firewall. ${runbook('MemberMissing')}`,
      ]),
    ),
    ...judgeProtection(status),
    ...judgeDatabases(metrics),
  ];
  return [
    ofKind('space-low', judgeSpace(one('disk_free_bytes'))),
    syncs === 0
      ? judge('disk', 'Disk latency is unknown: the node has not synced to disk yet', [
          true,
          'unknown',
          'Check again after a write.',
        ])
      : ofKind('disk-slow', judgeSync((1000 * one('journal_sync_duration_seconds_sum')) / syncs)),
    ofKind(
      'clock-differs',
      judge('clock', `The node's clock differs from this machine's by ${offset}`, [
        Math.abs(offsetMs) - roundTripMs / 2 > OFFSET_MS_MAX,
        'warning',
        'Synchronize the clocks of both machines with NTP.',
      ]),
    ),
    ...judgeCredentials(metrics),
    ...judgeVolumes(metrics),
    ...listed,
    ...problems.filter(({ level }) => level !== 'ok'),
  ];
}

/** Checks the status of a node's sidecar, if it has one. */
export function judgeSidecar(status: Reported | undefined): readonly Finding[] {
  if (status === undefined) return [];
  const findings = problemsOf(status).map(({ kind, message, advice }) =>
    judge('sidecar', message, [
      true,
      kind === 'Stopped' ? 'error' : 'warning',
      `${advice}. ${runbook(`Sidecar${kind}`)}`,
    ]),
  );
  const state = `The sidecar is ${status.state}, with ${status.tables.length} table(s)`;
  return findings.length > 0 ? findings : [judge('sidecar', state)];
}

/** Checks the settings that should be the same on all nodes. */
export function judgeSettings(nodes: readonly Observation[]): readonly Finding[] {
  const all = nodes.map(({ status }) => status);
  const timeouts = all.map(({ store }) => [store.node_id, store.election_timeout] as const);
  const logins = all.map(({ store, http }) => [store.node_id, http.auth] as const);
  return [
    ...judgeEqual('configuration', '--election-timeout', timeouts),
    ...judgeEqual('configuration', 'Authentication', logins),
  ];
}

/** Returns the finding for a file that a node has reported. */
export function judgeFile({ path, reason, remedy, level }: UnprotectedFile): Finding {
  const advice = `${remedy}. ${runbook('FileUnprotected')}`;
  const message = `${path} is not protected: ${reason}`;
  return { ...judge('files', message, [true, level ?? 'warning', advice]), path };
}

/** Chooses the advice for the `error` of an unreachable member in `/nodes`. */
function remedyFor(error: NodeInfo['error'], mayRemove: boolean): string {
  if (!error?.startsWith('handshake refused'))
    return mayRemove ? 'Start the node, or remove it' : 'Start the node';
  if (error.includes('cluster secret')) return 'The node runs. Give all nodes the same secret';
  if (error.includes('certificate')) return 'The node runs. Correct the certificate or the CA';
  return 'A process answers at this address. Correct what the refusal names';
}

/** A problem of many databases is one finding. */
function judgeDatabases(metrics: string): readonly Finding[] {
  const namesIn = (series: CheckedSeries, isBad: (value: number) => boolean): string =>
    namesText(samplesOf(metrics, series).flatMap((one) => (isBad(one.value) ? one.database : [])));
  const leaderless = namesIn('raft_has_leader', (value) => value === 0);
  const lacking = namesIn('database_copy_missing', (value) => value > 0);
  const short = namesIn('chain_members_missing', (value) => value > 0);
  const leader = judge('leader', `The node knows no leader of database ${leaderless}`, [
    leaderless !== '',
    'error',
    `Start a majority of the voters. ${runbook('NoLeader')}`,
  ]);
  const copy = judge('copy', `The node lacks a current copy of database ${lacking}`, [
    lacking !== '',
    'warning',
    `If that lasts, check its network and its disk. ${runbook('CopyMissing')}`,
  ]);
  const chain = judge('chain', `The replication chain of database ${short} has too few nodes`, [
    short !== '',
    'warning',
    `Start the missing nodes, or reconfigure the chain. ${runbook('ChainMemberMissing')}`,
  ]);
  return [ofKind('no-leader', leader), ofKind('lagging', copy), ofKind('copies-lacking', chain)];
}

function judgeProgress(isSick: boolean, waitedS: number): Finding {
  const message = isSick
    ? 'The disk hangs or is far slower than the others, so the node hands over its work'
    : `The disk hangs: a sync has taken ${Math.round(waitedS)} s so far`;
  const advice = `Check the disk, or replace the node. ${runbook('DiskSick')}`;
  return judge('sync', message, [isSick || waitedS > SYNC_S_MAX, 'error', advice]);
}

function judgeProcessor(isStarved: boolean): Finding {
  const advice = `${STARVED.remedy}. See quorlite help slow-disks.md.`;
  return judge('processor', STARVED.message, [isStarved, 'warning', advice]);
}

function judgeClock(aheadS: number, stepsBack: number): readonly Finding[] {
  return [
    ofKind(
      'clock-wrong',
      judge('clock', `The node's clock differs from those of the other nodes by ${aheadS} s`, [
        1000 * Math.abs(aheadS) > AGREED_MS,
        'warning',
        `Synchronize the clocks with NTP. ${runbook('ClockWrong')}`,
      ]),
    ),
    judge('clock', "The node has seen the cluster's time jump back", [
      stepsBack > 0,
      'warning',
      `Restore moments near the jump by their log index. ${runbook('ClockWrong')}`,
    ]),
  ];
}

/** Warns unless all nodes have the same value. */
export function judgeEqual(
  check: string,
  subject: string,
  values: readonly (readonly [node: string, value: string])[],
): readonly Finding[] {
  if (values.length === 0) return [];
  const groups = [...Map.groupBy(values, ([, value]) => value)].map(
    ([value, nodes]) =>
      `${value} on ${nodes
        .map(([node]) => node)
        .sort()
        .join(', ')}`,
  );
  const advice = `Use the same ${check} on all nodes. Restart one node at a time.`;
  return [
    judge(check, `${subject} is ${groups.join('; ')}`, [groups.length > 1, 'warning', advice]),
  ];
}

/** Refers to the page of an alert. */
export function runbook(alert: string): string {
  return `See quorlite help runbook/Quorlite${alert}.md.`;
}

function judgeProtection(status: Observation['status']): readonly Finding[] {
  const { unprotected_files: files = [], open_volumes: volumes = [] } = status;
  const { kubernetes_problems: problems = [] } = status;
  return [...files.map(judgeFile), ...volumes.map(judgeOpenVolume), ...problems.map(judgeDriver)];
}

function judgeDriver({ reason, remedy }: KubernetesProblem): Finding {
  const advice = `${remedy}. ${runbook('KubernetesProblem')}`;
  return judge('kubernetes', `The CSI driver has a problem: ${reason}`, [true, 'error', advice]);
}

function judgeOpenVolume({ volume, remedy }: OpenVolume): Finding {
  const message = `Every user of this machine can read and change the volume ${volume}`;
  return judge('access', message, [true, 'warning', remedy]);
}
