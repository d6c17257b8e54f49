/** Asks a cluster and judges it, for `doctor cluster` and the console. */

import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import type { NodeInfo } from '../../sdk/remote/administration.ts';
import { sightApplication } from './application.ts';
import { withoutEffects } from './causes.ts';
import { judgeCluster } from './checks.ts';
import { attempt, type Finding, judge } from './finding.ts';
import { found } from './listed.ts';
import { judgeSync } from './machine.ts';
import type { AskJson, Observation } from './observe.ts';
import { bestInformed, judgeSize, sightRedundancy } from './redundancy.ts';

/** How the checks reach a cluster. */
export interface ExaminedCluster {
  readonly members: readonly NodeInfo[];
  readonly json: AskJson;
  readonly observe: (member: NodeInfo) => Promise<Observation>;
  /** What to do if `observe` fails. */
  readonly advice: string;
}

/** What `quorlite doctor cluster` finds, and what it has seen. */
export interface Examination {
  readonly findings: readonly Finding[];
  readonly seen: readonly Observation[];
  readonly redundancy: RedundancyReport | null;
}

/** A member that takes longer to describe its copies counts as silent. */
const COPIES_MS = 5000;

/** Checks the cluster, and each member that it reaches. */
export async function examine(source: ExaminedCluster): Promise<Examination> {
  const members = source.members.toSorted((a, b) => a.id.localeCompare(b.id));
  const seen: Observation[] = [];
  const asked = sightRedundancy(source.json, COPIES_MS);
  const asking = members
    .filter(({ reachable }) => reachable)
    .map((member) => askMember(member, source, (one) => seen.push(one)));
  const unseen = (await Promise.all(asking)).flat();
  seen.sort((a, b) => a.status.store.node_id.localeCompare(b.status.store.node_id));
  const redundancy = bestInformed(await asked, seen);
  const report = redundancy.kind === 'seen' ? redundancy.report : null;
  const application = await sightApplication(source.json, seen);
  const all = [
    ...judgeCluster({ members, seen, unseen, redundancy, application }),
    ...judgeChoices(seen, report),
  ];
  return { findings: withoutEffects(all), seen, redundancy: report };
}

/** Reviews how the cluster was set up. `status` does not, because it may be so on purpose. */
function* judgeChoices(
  seen: readonly Observation[],
  report: RedundancyReport | null,
): Generator<Finding> {
  for (const { status } of seen) {
    const node = status.store.node_id;
    const isListed = status.problems?.some(({ kind }) => kind === 'disk-slow');
    if (status.figures && !isListed) yield { ...judgeSync(status.figures.syncMs), node };
    if (status.scrub?.bytesPerSecond === 0) yield found({ kind: 'scrub-off' }, node);
  }
  yield* judgeSize(report);
}

/** Returns a finding if the member cannot be asked. */
function askMember(
  member: NodeInfo,
  { observe, advice }: ExaminedCluster,
  onObserved: (observation: Observation) => void,
): Promise<readonly Finding[]> {
  const { id: node, url } = member;
  return attempt({ ...found({ kind: 'node-unchecked' }, node), advice }, async () => {
    if (url === '') {
      const remedy = 'Enable HTTP so that this node can be checked.';
      const finding = judge('address', 'The node has HTTP disabled', [true, 'unknown', remedy]);
      return [{ ...finding, node }];
    }
    onObserved(await observe(member));
    return [];
  });
}
