/**
 * Each refusal for lack of room leaves a node behind: that of entries, pages, blobs or a snapshot.
 * The list of problems and the report on redundancy both ask here.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import type { Parts } from './parts.ts';

const MEBIBYTE = 1_048_576;

/** Whether a node cannot keep up with a group. `replica` is null while the group sleeps. */
export function staysBehind(node: Parts['node'], replica: Replica | null): boolean {
  const { journal } = node.opened.storage;
  const catalog = node.host.requests.replica;
  return journal.isStarved || catalog?.room.isBehind === true || replica?.room.isBehind === true;
}

/** Whether a node can keep up with no group, not even with one that has yet to meet a refusal. */
export function isStalled(node: Parts['node']): boolean {
  const { space } = node.opened;
  if (staysBehind(node, null) || space.unopened.size > 0) return true;
  return space.low && groupsBehindOn(node).length > 0;
}

/** Reports `behind-for-room` until the node stops. */
export function reportShortages({ node, scope, logger }: Parts): void {
  scope.onStop(problemsOf(logger).watch(() => shortagesOf(node)));
}

function* shortagesOf(node: Parts['node']): Generator<ProblemReport> {
  const behind = groupsBehindOn(node);
  if (behind.length === 0 && !isStalled(node)) return;
  const bytes = behind.reduce(
    (sum, id) => sum + (node.machines.get(id)?.room?.lackingBytes ?? 0),
    0,
  );
  const lack = bytes > 0 ? `lacks ${Math.ceil(bytes / MEBIBYTE)} MiB` : 'has had no room';
  const message = `This node stays behind, because its disk ${lack} for the newest writes`;
  yield { kind: 'behind-for-room', message, fields: { groups: behind.join() } };
}

function groupsBehindOn({ host: { groups } }: Parts['node']): GroupId[] {
  return groups.awakeIds.filter((id) => groups.replica(id)?.room.isBehind === true);
}
