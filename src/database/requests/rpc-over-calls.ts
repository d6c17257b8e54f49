import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Calls } from '../../replication/peer/calls.ts';
import type { RpcOutcome, Rpc } from './rpc.ts';

/** Adapts the node's RPC layer so that it sends and handles the requests of a single group. */
export function rpcOver(calls: Calls, group: GroupId): Rpc {
  return {
    ask: ({ to, topic, body, timeoutMs }, done) =>
      calls.call(to, { group, topic, body, timeoutMs }, (result) => {
        if (result.ok) done({ kind: 'answered', error: null, body: result.body });
        else done(classifyFailure(result.code, result.message));
      }),
    handle: (topic, handler) => {
      calls.handle(group, topic, handler);
    },
  };
}

/** Classifies a failed call by whether the other node may have executed it. */
function classifyFailure(
  code: 'not-connected' | 'overloaded' | 'refused' | 'timeout' | 'disconnected' | 'stopping',
  reason: string,
): RpcOutcome {
  switch (code) {
    case 'not-connected':
    case 'overloaded':
      return { kind: 'not-sent', reason };
    case 'timeout':
    case 'disconnected':
    case 'stopping':
      return { kind: 'lost', reason };
    case 'refused':
      return { kind: 'answered', error: reason, body: NO_BYTES };
  }
}
