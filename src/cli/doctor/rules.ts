/** What only a client can see: members that do not answer, and nodes that differ. */

import { PROBLEMS } from '../../base/pure/problems/table.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import { removalObstacleOf } from '../../cluster/redundancy/removal-rules.ts';
import type { NodeInfo } from '../../sdk/remote/administration.ts';
import { type Finding, judge } from './finding.ts';
import { found } from './listed.ts';
import type { Observation } from './observe.ts';

/**
 * A warning is shown if a node's clock differs from this machine's by more than this. Replication
 * does not need synchronized clocks, but `datetime('now')` and certificate expiry checks do.
 */
const OFFSET_MS_MAX = 1000;

/** Checks the reachability and the versions in one node's list of cluster members. */
export function judgeMembers(
  members: readonly NodeInfo[],
  report: RedundancyReport | null,
): readonly Finding[] {
  const down = members
    .filter(({ reachable }) => !reachable)
    .map(({ id, peerAddress, error }) => {
      const mayRemove = report === null || removalObstacleOf(report, id, false) === null;
      const message = `The cluster cannot reach ${peerAddress}: ${error}`;
      return found({ kind: 'node-down', message, remedy: remedyFor(error, mayRemove) }, id);
    });
  const known = members.filter(({ version }) => version !== '');
  const versions = known.map(({ id, version }) => [id, version] as const);
  return [...down, ...judgeEqual('versions-differ', 'quorlite', versions)];
}

/** Counts the voters that are reachable. What follows from that is in the report on redundancy. */
export function judgeQuorum(members: readonly NodeInfo[]): Finding {
  const voters = members.filter(({ voter }) => voter);
  const reached = voters.filter(({ reachable }) => reachable).length;
  const message = `${reached} of ${voters.length} voters are reachable`;
  if (2 * reached > voters.length) return judge('quorum', message);
  const remedy = 'The node has not joined a cluster. Check --join and the node log';
  return found({ kind: 'too-few-voters', message, ...(voters.length === 0 && { remedy }) });
}

/** Checks the settings that should be the same on all nodes. */
export function judgeSettings(seen: readonly Observation[]): readonly Finding[] {
  const compare = (name: string, valueOf: (status: Observation['status']) => string): Finding[] => {
    const values = seen.map(({ status }) => [status.store.node_id, valueOf(status)] as const);
    return judgeEqual('settings-differ', name, values);
  };
  const hasArchive = seen.some(({ status }) => status.archive !== undefined);
  return [
    ...compare('--election-timeout', ({ store }) => store.election_timeout),
    ...compare('Authentication', ({ http }) => http.auth),
    ...(hasArchive ? compare('--archive', ({ archive }) => archive?.url ?? 'not set') : []),
  ];
}

/** Compares a node's clock with this machine's. */
export function judgeOffset(times: Pick<Observation, 'offsetMs' | 'roundTripMs'>): Finding {
  const { offsetMs, roundTripMs } = times;
  const offset = `${Math.round(offsetMs)} ± ${Math.ceil(roundTripMs / 2)} ms`;
  const message = `The node's clock differs from this machine's by ${offset}`;
  const isOff = Math.abs(offsetMs) - roundTripMs / 2 > OFFSET_MS_MAX;
  return isOff ? found({ kind: 'clock-differs', message }) : judge('clock', message);
}

/** Chooses the advice for the `error` of an unreachable member in `/nodes`. */
function remedyFor(error: NodeInfo['error'], mayRemove: boolean): string {
  if (!error?.startsWith('handshake refused'))
    return mayRemove ? 'Start the node, or remove it' : 'Start the node';
  if (error.includes('cluster secret')) return 'The node runs. Give all nodes the same secret';
  if (error.includes('certificate')) return 'The node runs. Correct the certificate or the CA';
  return 'A process answers at this address. Correct what the refusal names';
}

/** Warns unless all nodes have the same value. */
function judgeEqual(
  kind: 'versions-differ' | 'settings-differ',
  subject: string,
  values: readonly (readonly [node: string, value: string])[],
): Finding[] {
  if (values.length === 0) return [];
  const groups = [...Map.groupBy(values, ([, value]) => value)].map(([value, same]) => {
    const nodes = same.map(([node]) => node).sort();
    return `${value} on ${nodes.join(', ')}`;
  });
  const message = `${subject} is ${groups.join('; ')}`;
  if (groups.length === 1) return [judge(PROBLEMS[kind].check, message)];
  return [found({ kind, subject, message })];
}
