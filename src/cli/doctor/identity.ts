/** Findings on second clusters, and on data directories that went back in time. */

import type { IdentityProblem } from '../../replication/replica/identity-problems.ts';
import type { Finding } from './finding.ts';
import { samplesOf } from './metrics.ts';

type Describe = (subject: string) => Omit<Finding, 'check'>;

const REPLACE = 'stop it, set its data directory aside, and start it with --join';

const RECOVERED = 'If one cluster was recovered or restored from the other, stop the old one.';

const RECOVERY = 'See quorlite help recovery.md.';

const MANUAL = 'See quorlite help clones.md.';

const FINDINGS: Readonly<Record<string, Describe>> = {
  other_cluster: (address) => ({
    level: 'error',
    message: `Another cluster runs at ${address}, the address of a member or former member`,
    advice: `${RECOVERED} If the node there only replaces a lost member, ${REPLACE}. ${MANUAL}`,
  }),
  own_cluster: (address) => ({
    level: 'error',
    message: `The node is a cluster of its own, but the cluster at ${address} expects a member`,
    advice:
      `${RECOVERED} ` +
      `If this node only replaces a lost member, ${REPLACE} ${address}. ${MANUAL}`,
  }),
  old_node: (address) => ({
    level: 'warning',
    message: `A node of the cluster that this one has replaced has just run at ${address}`,
    advice: `Make sure that it has stopped, and keep its data directory. ${RECOVERY}`,
  }),
  recovered_elsewhere: (address) => ({
    level: 'error',
    message: `The cluster at ${address} says that it was recovered from this one`,
    advice:
      'If it replaces this one, stop these nodes, keep their data, and recover none of them. ' +
      `If it is a copy, run quorlite recover --separate there. ${RECOVERY}`,
  }),
  lost_writes: (node) => ({
    level: 'error',
    message: `Node ${node} has acknowledged writes that the leader lacks`,
    advice: `Stop ${node}, and save its data directory before you replace it. ${MANUAL}`,
  }),
  went_back: (node) => ({
    level: 'warning',
    message: `The data directory of ${node} went back in time within the last hour`,
    advice: `Keep the other nodes running until ${node} has caught up. ${MANUAL}`,
  }),
} satisfies Record<IdentityProblem['kind'], Describe>;

/** Returns a finding for each problem in a node's metrics, except for kinds of a later release. */
export function judgeIdentity(metrics: string): readonly Finding[] {
  return samplesOf(metrics, 'identity_problem').flatMap(({ labels: { kind, subject } }) => {
    if (kind === undefined || subject === undefined) return [];
    const finding = FINDINGS[kind]?.(subject);
    return finding === undefined ? [] : [{ ...finding, check: 'identity' }];
  });
}
