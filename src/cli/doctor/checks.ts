/**
 * The checks that `status`, `doctor cluster` and the console share. The console runs them in a
 * browser, so neither this file nor a rule may load a module of Node.
 */

import { lackingText, type PlacementCounts } from '../../base/pure/node-figures.ts';
import { copyProblemsOf } from '../../cluster/redundancy/problems.ts';
import type { NodeInfo } from '../../sdk/remote/administration.ts';
import { limitProblemOf, shareText } from '../../volume/core/shares.ts';
import { type ApplicationSighting, judgeApplication } from './application.ts';
import { judgeArchive } from './archive.ts';
import { type Finding, judge } from './finding.ts';
import { findingsOfList, found } from './listed.ts';
import { judgeEnd, judgeSpace } from './machine.ts';
import type { Observation } from './observe.ts';
import { judgeRedundancy, type RedundancySighting } from './redundancy.ts';
import { judgeMembers, judgeOffset, judgeQuorum, judgeSettings } from './rules.ts';
import { judgeCommands } from './volumes.ts';

/** What a client has learned of a cluster. */
export interface ClusterSighting {
  readonly members: readonly NodeInfo[];
  readonly seen: readonly Observation[];
  /** One finding for each running member that could not be asked. */
  readonly unseen: readonly Finding[];
  readonly redundancy: RedundancySighting;
  readonly application: ApplicationSighting | null;
}

/** Returns the client's own findings, and then those of each node. `withoutEffects` joins them. */
export function judgeCluster(cluster: ClusterSighting): Finding[] {
  const { members, seen, unseen, redundancy, application } = cluster;
  return [
    judgeQuorum(members),
    ...judgeRedundancy(redundancy),
    ...judgeMembers(members, redundancy.kind === 'seen' ? redundancy.report : null),
    ...judgeSettings(seen),
    ...judgePlacement(placementSeen(seen)),
    ...judgeCommands(seen),
    ...judgeApplication(application, seen),
    ...judgeArchive(seen, unseen.length === 0),
    ...seen.flatMap((one) => listedBy(one, redundancy)),
    ...unseen,
    ...seen.flatMap((one) =>
      [judgeOffset(one), ...passedBy(one)].map((row) => ({
        ...row,
        node: one.status.store.node_id,
      })),
    ),
  ];
}

/**
 * Returns the counts of the node that reaches the most others, or null if no database has the
 * setting `copies`. A node that is cut off misses every copy.
 */
export function placementSeen(seen: readonly Observation[]): PlacementCounts | null {
  const all = seen.flatMap(({ status }) => status.figures ?? []);
  const [best] = all.sort((a, b) => b.connected - a.connected);
  const counts = best?.placement ?? null;
  return counts?.databases === 0 ? null : counts;
}

/** The leader lists lacking copies only once that lasts, but the check must not pass meanwhile. */
function judgePlacement(counts: PlacementCounts | null): Finding[] {
  if (counts === null) return [];
  const message = lackingText(counts);
  if (counts.lacking === 0) return [judge('placement', message)];
  return [found({ kind: 'copies-lacking', message })];
}

function listedBy({ status }: Observation, redundancy: RedundancySighting): Finding[] {
  const { problems, figures, redundancy: last } = status;
  const node = status.store.node_id;
  if (problems === undefined) return [found({ kind: 'node-older' }, node)];
  // The node's last report on redundancy is some seconds older than the client's.
  const outdated = redundancy.kind === 'seen' && last !== undefined ? copyProblemsOf(last) : [];
  const current = problems.filter(({ kind }) => !outdated.some((one) => one.kind === kind));
  const joining = figures === null ? [found({ kind: 'no-member' }, node)] : [];
  return [...joining, ...findingsOfList(current, node)];
}

/** Shows the figures that are good. The node's list has the others. */
function* passedBy({ status: { figures, problems, sidecar } }: Observation): Generator<Finding> {
  if (!figures || problems === undefined) return;
  const machine = [judgeSpace(figures), ...figures.certificates.map(judgeEnd)];
  yield* machine.filter(({ level }) => level === 'ok');
  for (const { volume, shares } of figures.volumes) {
    if (shares?.[0] === undefined || limitProblemOf(volume, shares) !== null) continue;
    yield judge('volume', shareText(volume, shares[0]));
  }
  if (sidecar === undefined || problems.some(({ check }) => check === 'sidecar')) return;
  const { state, tables } = sidecar;
  yield judge('sidecar', `The sidecar is ${state}, with ${tables.length} table(s)`);
}
