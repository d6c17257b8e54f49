import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { ErrorText } from '../../base/pure/error-table.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { CallFailure, CallHandler, CallResult, Calls } from './calls.ts';

/**
 * A callback that responds to another node's request. Call it exactly once. `error` is null on
 * success, and otherwise has the form `code: message`.
 */
export type Respond = (error: ErrorText | null, body: Uint8Array) => void;

/** The outcome of a request to another node. */
export type RpcOutcome =
  /** The request was not sent, so it had no effect. */
  | { readonly kind: 'not-sent'; readonly reason: string; readonly cause?: CallFailure }
  /** The request was sent but got no response, so it may have been executed. */
  | { readonly kind: 'lost'; readonly reason: string; readonly cause?: CallFailure }
  /** The other node responded. `error` is null on success. */
  | { readonly kind: 'answered'; readonly error: ErrorText | null; readonly body: Uint8Array };

/** An RPC interface between the replicas of one group on different nodes. */
export interface Rpc {
  /**
   * Sends a request, and passes the outcome to `done`. Returns a function that asks the peer to
   * cancel the request. `done` is called even after a cancellation.
   */
  ask(
    question: {
      readonly to: NodeId;
      readonly topic: number;
      readonly body: Uint8Array;
      readonly timeoutMs: number;
      /** See `CallRequest.isLong`. */
      readonly isLong?: boolean;
    },
    done: (answer: RpcOutcome) => void,
  ): () => void;
  handle(topic: number, handler: CallHandler): void;
}

/** Adapts the node's RPC layer so that it sends and handles the requests of a single group. */
export function rpcOver(calls: Calls, group: GroupId): Rpc {
  return {
    ask: ({ to, topic, body, timeoutMs, isLong = false }, done) =>
      calls.call(to, { group, topic, body, timeoutMs, isLong }, (result) =>
        done(outcomeOf(result)),
      ),
    handle: (topic, handler) => {
      calls.handle(group, topic, handler);
    },
  };
}

/** Classifies a call by whether the other node may have executed it. */
function outcomeOf(result: CallResult): RpcOutcome {
  if (result.ok) return { kind: 'answered', error: null, body: result.body };
  switch (result.code) {
    case 'not-connected':
    case 'overloaded':
      return { kind: 'not-sent', reason: result.message, cause: result.code };
    case 'timeout':
    case 'disconnected':
    case 'stopping':
      return { kind: 'lost', reason: result.message, cause: result.code };
    case 'refused':
      return { kind: 'answered', error: result.message, body: NO_BYTES };
  }
}
