import type { NodeId } from '../../base/pure/ids.ts';
import type { CallHandler } from '../../replication/peer/calls.ts';

/**
 * A callback that responds to another node's request. Call it exactly once. `error` is null on
 * success, and otherwise has the form `code: message`.
 */
export type Respond = (error: string | null, body: Uint8Array) => void;

/** The outcome of a request to another node. */
export type RpcOutcome =
  /** The request was not sent, so it had no effect. */
  | { readonly kind: 'not-sent'; readonly reason: string }
  /** The request was sent but got no response, so it may have been executed. */
  | { readonly kind: 'lost'; readonly reason: string }
  /** The other node responded. `error` is null on success, or has the form `code: message`. */
  | { readonly kind: 'answered'; readonly error: string | null; readonly body: Uint8Array };

/** An RPC interface between the replicas of one database on different nodes. */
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
    },
    done: (answer: RpcOutcome) => void,
  ): () => void;
  handle(topic: number, handler: CallHandler): void;
}
