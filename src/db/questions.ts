import type { NodeId } from '../base/ids.ts';
import type { CallHandler } from '../peer/calls.ts';

/** Responds to another node's request. Call it exactly once. `error` is `code: message`. */
export type Ask = (error: string | null, body: Uint8Array) => void;

/** The outcome of a request to another node. */
export type Answer =
  /** The request was not sent, so it had no effect. */
  | { readonly kind: 'not-sent'; readonly reason: string }
  /** The request was sent but got no response, so it may have been executed. */
  | { readonly kind: 'lost'; readonly reason: string }
  /** The other node answered; `error` is `code: message`, or null. */
  | { readonly kind: 'answered'; readonly error: string | null; readonly body: Uint8Array };

/** Requests and responses between the replicas of a database on different nodes. */
export interface Questions {
  /** Sends a request. Returns a function that asks the peer to cancel; `done` is still called. */
  ask(
    question: {
      readonly to: NodeId;
      readonly topic: number;
      readonly body: Uint8Array;
      readonly timeoutMs: number;
    },
    done: (answer: Answer) => void,
  ): () => void;
  handle(topic: number, handler: CallHandler): void;
}
