import type { NodeInfo } from '../../client/administration.ts';
import { judgeSpace, judgeSync } from './disk.ts';
import { type Finding, judge } from './finding.ts';
import { type Observation, samplesOf } from './observe.ts';

/** Replication does not need equal clocks, but `datetime('now')` and certificates do. */
const OFFSET_MS_MAX = 1000;

/** Judges the members of a cluster, as one of them sees them. */
export function judgeMembers(members: readonly NodeInfo[]): readonly Finding[] {
  const voters = members.filter(({ voter }) => voter);
  const reached = voters.filter(({ reachable }) => reachable).length;
  const known = members.filter(({ version }) => version !== '');
  return [
    judge(
      'quorum',
      `${reached} of ${voters.length} voters are reachable`,
      [voters.length === 0, 'error', 'The node is in no cluster. Check --join, and read its log.'],
      [2 * reached <= voters.length, 'error', `Start the others. ${runbook('NoLeader')}`],
      [
        2 * (reached - 1) <= voters.length,
        'warning',
        'The next failure stops the cluster. Keep three or five voters running.',
      ],
    ),
    ...members
      .filter(({ reachable }) => !reachable)
      .map(({ id, peerAddress, error }): Finding => ({
        level: 'error',
        check: 'address',
        node: id,
        message: `The cluster cannot reach ${peerAddress}: ${error}`,
        advice: `Start the node, or remove it. ${runbook('MemberMissing')}`,
      })),
    ...judgeEqual(
      'version',
      'quorlite',
      known.map(({ id, version }) => [id, version]),
    ),
  ];
}

/** Judges what a node says about itself. */
export function judgeNode({ metrics, offsetMs, roundTripMs }: Observation): readonly Finding[] {
  const one = (name: string): number => samplesOf(metrics, name)[0]?.value ?? 0;
  if (one('members') === 0) {
    return [judge('quorum', 'It is in no cluster', [true, 'error', 'Check --join and its log.'])];
  }
  const syncs = one('journal_sync_duration_seconds_count');
  const [connected, others] = [one('members_connected'), one('members') - 1];
  const offset = `${Math.round(offsetMs)} ± ${Math.ceil(roundTripMs / 2)} ms`;
  const problems = [
    judge('space', 'It refuses writes', [
      one('disk_low') > 0,
      'error',
      `Free some space. ${runbook('DiskFull')}`,
    ]),
    judge('address', `It is connected to ${connected} of ${others} other members`, [
      connected < others,
      'warning',
      `Check those nodes and the firewall. ${runbook('MemberMissing')}`,
    ]),
    ...samplesOf(metrics, 'raft_has_leader').map(({ database, value }) =>
      judge('leader', `It knows no leader of ${database}`, [
        value === 0,
        'error',
        `Start a majority of the voters. ${runbook('NoLeader')}`,
      ]),
    ),
    ...samplesOf(metrics, 'chain_members_missing').map(({ database, value }) =>
      judge('chain', `The chain of ${database} lacks ${value} of its members`, [
        value > 0,
        'warning',
        `Start them, or change the chain. ${runbook('ChainMemberMissing')}`,
      ]),
    ),
  ];
  return [
    judgeSpace(one('disk_free_bytes')),
    syncs === 0
      ? judge('disk', 'It has not synced yet', [true, 'unknown', 'Check again after a write.'])
      : judgeSync((1000 * one('journal_sync_duration_seconds_sum')) / syncs),
    judge('clock', `Its clock differs from this machine's by ${offset}`, [
      Math.abs(offsetMs) - roundTripMs / 2 > OFFSET_MS_MAX,
      'warning',
      'Synchronize both machines with NTP.',
    ]),
    ...problems.filter(({ level }) => level !== 'ok'),
  ];
}

/** Judges the settings that should be the same on all nodes. */
export function judgeSettings(nodes: readonly Observation[]): readonly Finding[] {
  const all = nodes.map(({ status }) => status);
  const timeouts = all.map(({ store }) => [store.node_id, store.election_timeout] as const);
  const logins = all.map(({ store, http }) => [store.node_id, http.auth] as const);
  return [
    ...judgeEqual('configuration', '--election-timeout', timeouts),
    ...judgeEqual('configuration', 'Authentication', logins),
  ];
}

function judgeEqual(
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

function runbook(alert: string): string {
  return `See docs/runbook/Quorlite${alert}.md.`;
}
