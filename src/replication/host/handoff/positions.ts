/** A witness asks the other nodes how far their copies reach; see docs/internals/wire.md. */

import type { Task } from '../../../base/disk/task.ts';
import { ByteReader, ByteWriter, NO_BYTES } from '../../../base/pure/bytes.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { CallRequest, CallResult, Calls } from '../../peer/calls.ts';
import type { Config } from '../../raft/config.ts';
import type { Index } from '../../raft/entry.ts';
import { TOPIC } from '../../replica/topics.ts';
import { decodePong } from '../pong.ts';

/** Where a node stands in one group. */
export interface CopyPosition {
  /** The node can rebuild the committed state at this index from its disk. 0 if it has none. */
  readonly commit: Index;
  /** A number that changes whenever the node stores entries, a snapshot's chunk or blobs. */
  readonly progress: number;
}

/** The answers to one question. A node that was silent has no position. */
export type CopyPositions = ReadonlyMap<GroupId, ReadonlyMap<NodeId, CopyPosition>>;

/** What asking needs. */
export interface PositionParts {
  readonly calls: Calls;
  /** The group of the catalog. It is always open, and a witness has its database. */
  readonly channel: GroupId;
  /** Describes a group on this node. An unknown one has an empty configuration. */
  readonly groupOf: (group: GroupId) => { readonly config: Config; readonly isAwake: boolean };
}

/** Which nodes are asked about which groups. */
export interface PositionQuestion {
  readonly nodes: readonly NodeId[];
  readonly groups: readonly GroupId[];
  readonly timeoutMs: number;
}

/** The most groups in one question. */
export const ASKED_GROUPS_MAX = 1000;

/** Asks all nodes at once, and waits for the last answer. */
export function* askPositions(
  { calls, channel, groupOf }: PositionParts,
  question: PositionQuestion,
): Task<CopyPositions> {
  const { nodes, groups, timeoutMs } = question;
  const positions = new Map(groups.map((group) => [group, new Map<NodeId, CopyPosition>()]));
  const body = groups.reduce((writer, group) => writer.varint(group), new ByteWriter()).view();
  const request = { group: channel, topic: TOPIC.copyPositions, body, timeoutMs };
  const requests = nodes.map((to) => ({ ...request, to }));
  const pings: Addressed[] = [];
  yield* callAll(calls, requests, ({ to }, result) => {
    // Release 0.6 tells only its applied index, which is durable too, and wakes the group for it.
    if (!result.ok && result.code === 'refused')
      for (const group of groups.filter((one) => groupOf(one).isAwake))
        pings.push({ to, group, topic: TOPIC.ping, body: NO_BYTES, timeoutMs });
    if (!result.ok) return;
    const reader = new ByteReader(result.body);
    for (const group of groups) {
      const position = { commit: reader.varint(), progress: reader.varint() };
      if (!reader.failed) positions.get(group)?.set(to, position);
    }
  });
  yield* callAll(calls, pings, ({ to, group }, result) => {
    const applied = result.ok ? decodePong(result.body).appliedIndex : undefined;
    if (applied !== undefined)
      positions.get(group)?.set(to, { commit: applied, progress: applied });
  });
  return positions;
}

type Addressed = CallRequest & { readonly to: NodeId };

function* callAll(
  calls: Calls,
  requests: readonly Addressed[],
  onResult: (request: Addressed, result: CallResult) => void,
): Task<void> {
  let missing = requests.length;
  if (missing === 0) return;
  yield (resume) => {
    for (const request of requests)
      calls.call(request.to, request, (result) => {
        onResult(request, result);
        if (--missing === 0) resume(null);
      });
  };
}
