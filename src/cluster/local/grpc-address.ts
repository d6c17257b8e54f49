import { decodeText, encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import type { Address, NodeId } from '../../base/pure/ids.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { Calls } from '../../replication/peer/calls.ts';
import { TOPIC } from '../../replication/replica/topics.ts';

/** Answers other nodes with this node's gRPC address from now on. */
export function tellGrpcAddress(calls: Calls, address: Address): void {
  calls.handle(CLUSTER_GROUP, TOPIC.grpcAddress, (_from, _body, answer) => {
    answer(null, encodeText(address));
  });
}

/** Returns another node's gRPC address, or '' if it has none or does not respond. */
export function askGrpcAddress(calls: Calls, id: NodeId, timeoutMs: number): Promise<Address> {
  const question = { group: CLUSTER_GROUP, topic: TOPIC.grpcAddress, body: NO_BYTES, timeoutMs };
  return new Promise((resolve) => {
    calls.call(id, question, (result) => resolve(result.ok ? decodeText(result.body) : ''));
  });
}
