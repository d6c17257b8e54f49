/**
 * A commit that no majority can apply would block its database until the disks are enlarged. So the
 * leader asks the other voters before a large write of SQL enters the log.
 */

import { accountOf } from '../../base/disk/account.ts';
import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import { unpromisedBytesOf } from '../../base/pure/disk-balance.ts';
import { encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { reserveOf } from '../../database/machine/full-disk.ts';
import type { DatabaseMachineOptions } from '../../database/machine/options.ts';
import { LEFT_BY_LEADER_BYTES } from '../../database/machine/page-room.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import { isWitnessIn } from '../../replication/raft/config.ts';
import { hasQuorum } from '../../replication/raft/quorum.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { FullVoters } from './full-voters.ts';

/** A node that takes longer, or runs release 0.8, counts as having the room. */
const ANSWER_MS = 1000;

const MEBIBYTE = 1_048_576;

/** Tells other nodes from now on how large a transaction this node could take. */
export function answerRoom(node: Pick<OpenedNode, 'calls' | 'disk' | 'storage'>): void {
  node.calls.handle(CLUSTER_GROUP, TOPIC.transactionRoom, (_from, _body, answer) => {
    let roomBytes: number;
    try {
      const balance = accountOf(node.disk).balance(node.storage.directory.path);
      roomBytes = unpromisedBytesOf(balance, 'new') + balance.discardableBytes;
    } catch (error) {
      return answer(encodeError(QuorliteError.from(error, 'disk')), NO_BYTES);
    }
    const bytes = Math.max(0, Math.floor(roomBytes - LEFT_BY_LEADER_BYTES));
    answer(null, new ByteWriter(8).u53(Math.min(bytes, Number.MAX_SAFE_INTEGER)).copy());
  });
}

/** Returns what the database of `group` asks of its node about room. */
export function roomChecksOf(
  { opened: node, fullVoters }: { readonly opened: OpenedNode; readonly fullVoters: FullVoters },
  group: GroupId,
): Pick<DatabaseMachineOptions, 'reserve' | 'refusalOfSize' | 'isAlone'> {
  return {
    reserve: () => reserveOf(node) ?? fullVoters.reserveFor(group),
    isAlone: () => node.host.config.members.length === 1,
    refusalOfSize: (bytes) => refusalOfVoters(node, { group, bytes }),
  };
}

/** Returns why the voters cannot take a transaction that needs `bytes` of each disk, or null. */
async function refusalOfVoters(
  node: Pick<OpenedNode, 'calls' | 'host' | 'transport'>,
  { group, bytes }: { readonly group: GroupId; readonly bytes: number },
): Promise<QuorliteError | null> {
  const config = node.host.groups.replica(group)?.core.config;
  if (config === undefined) return null;
  const connected = node.transport.connected().map(({ id }) => id);
  // A witness stores no pages, and drops what it has no room for.
  const asked = connected.filter((id) => config.voters.includes(id) && !isWitnessIn(config, id));
  const answers = await Promise.all(asked.map((id) => askRoom(node, id)));
  const short = answers.filter(({ roomBytes }) => roomBytes < bytes);
  const isAble = (id: NodeId): boolean =>
    id === node.host.self.id || (connected.includes(id) && short.every((one) => one.id !== id));
  const [roomiest] = short.toSorted((a, b) => b.roomBytes - a.roomBytes);
  if (roomiest === undefined || hasQuorum(config, isAble)) return null;
  const text =
    `no space left on device for a change this large (it needs ${Math.ceil(bytes / MEBIBYTE)} ` +
    `MiB on a majority, and ${roomiest.id} has ${Math.floor(roomiest.roomBytes / MEBIBYTE)} MiB)`;
  return new QuorliteError('disk-full', `${text}; free some space, or split the request`);
}

function askRoom(
  { calls }: Pick<OpenedNode, 'calls'>,
  id: NodeId,
): Promise<{ readonly id: NodeId; readonly roomBytes: number }> {
  const question = { group: CLUSTER_GROUP, topic: TOPIC.transactionRoom, body: NO_BYTES };
  return new Promise((resolve) => {
    calls.call(id, { ...question, timeoutMs: ANSWER_MS }, (result) => {
      resolve({ id, roomBytes: result.ok ? new ByteReader(result.body).u53() : Infinity });
    });
  });
}
