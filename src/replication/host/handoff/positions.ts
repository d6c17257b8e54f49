/** A node asks the others how far their copies reach. */

import type { Task } from '../../../base/disk/task.ts';
import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Calls } from '../../peer/calls.ts';
import type { Index } from '../../raft/entry.ts';
import { TOPIC } from '../../replica/topics.ts';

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
  { calls, channel }: PositionParts,
  question: PositionQuestion,
): Task<CopyPositions> {
  const { nodes, groups, timeoutMs } = question;
  const positions = new Map(groups.map((group) => [group, new Map<NodeId, CopyPosition>()]));
  const body = groups.reduce((writer, group) => writer.varint(group), new ByteWriter()).view();
  const request = { group: channel, topic: TOPIC.copyPositions, body, timeoutMs };
  const note = (from: NodeId, answer: Uint8Array): void => {
    const reader = new ByteReader(answer);
    for (const group of groups) {
      const position = { commit: reader.varint(), progress: reader.varint() };
      if (!reader.failed) positions.get(group)?.set(from, position);
    }
  };
  let missing = nodes.length;
  if (missing === 0) return positions;
  yield (resume) => {
    for (const node of nodes)
      calls.call(node, request, (result) => {
        if (result.ok) note(node, result.body);
        if (--missing === 0) resume(null);
      });
  };
  return positions;
}
