/** A node answers another that asks how far its copies reach. That wakes no group. */

import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import { TOPIC } from '../../replica/topics.ts';
import type { Groups } from '../groups/groups.ts';
import { CLUSTER_GROUP, type NodePorts } from '../node-ports.ts';
import { ASKED_GROUPS_MAX, type CopyPosition } from './positions.ts';

type AnswerPorts = Pick<NodePorts, 'calls' | 'snapshots' | 'entryBlobs'>;

const NO_COPY: CopyPosition = { commit: 0, progress: 0 };

/** Answers the questions from now on. */
export function answerPositions(ports: AnswerPorts, groups: Groups): void {
  ports.calls.handle(CLUSTER_GROUP, TOPIC.copyPositions, (_from, body, answer) => {
    const reader = new ByteReader(body);
    const writer = new ByteWriter();
    for (let count = 0; count < ASKED_GROUPS_MAX && reader.left > 0 && !reader.failed; count++) {
      const { commit, progress } = positionOf(ports, groups, reader.varint());
      writer.varint(commit).varint(progress);
    }
    answer(null, writer.view());
  });
}

function positionOf(ports: AnswerPorts, groups: Groups, group: GroupId): CopyPosition {
  const hosted = groups.all.get(group);
  if (hosted === undefined) return NO_COPY;
  const { hasState, commit, end } = groups.copyOf(hosted);
  const entryBlobs = ports.entryBlobs?.();
  const attachedBytes = entryBlobs?.mayHave(group) ? entryBlobs.writtenBytes(group) : 0;
  return {
    commit: hasState ? commit : 0,
    progress: end.index + ports.snapshots.receivedBytes(group) + attachedBytes,
  };
}
