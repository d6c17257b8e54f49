/** The client protocol, which is JSON over HTTP/2. See docs/internals/formats.md. */

import { type ErrorCode, QuorliteError } from '../../../base/pure/errors.ts';
import type { Consistency } from '../key-value.ts';
import { KEY_BYTES_MAX, type Sets, VALUE_BYTES_MAX } from '../operations.ts';

/** The URL path of all requests. It includes the protocol version. */
export const PATH = '/craq/1';

/** How long the server works on a request before it reports a timeout. The client may retry. */
export const ATTEMPT_MS = 2000;

/** A client request. Retries of a transaction reuse its `id`, so that it runs only once. */
export type Request =
  | { readonly kind: 'transact'; readonly id: string; readonly sets: Sets }
  | { readonly kind: 'read' | 'page'; readonly key: string; readonly consistency?: Consistency }
  | { readonly kind: 'remove'; readonly node: string }
  | { readonly kind: 'status' };

/** The state of the chain, as seen by one process. */
export interface ChainStatus {
  /** The unique id of the chain's cluster, or null if the process has not joined one yet. */
  readonly cluster: string | null;
  readonly epoch: number;
  /** The members, from head to tail. */
  readonly order: readonly string[];
  /** Nodes that are down or catching up. */
  readonly joining: readonly string[];
}

/** Returns the size of the largest reply with `items` objects, whose values are in Base64. */
export function replyBytesMax(items: number): number {
  // JSON needs up to six bytes for a byte of a key.
  return 1024 + items * (Math.ceil(VALUE_BYTES_MAX / 3) * 4 + 6 * KEY_BYTES_MAX + 64);
}

/** Parses a string of the form `code: message` into an error. */
export function parseError(text: string): QuorliteError {
  const [code, message = text] = text.split(/: (.*)/s);
  return new QuorliteError(code as ErrorCode, message);
}
