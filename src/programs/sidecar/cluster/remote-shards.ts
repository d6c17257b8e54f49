// Forwards calls of the `Shards` interface over a message port, from the sidecar's worker thread to
// the main thread, where the node runs.

import type { MessagePort } from 'node:worker_threads';

import { type ErrorCode, QuorliteError } from '../../../base/pure/errors.ts';
import type { Shards } from './shards.ts';

interface Call {
  readonly id: number;
  readonly method: keyof Shards;
  readonly request: never;
}

type Answer = { readonly id: number } & (
  | { readonly result: never }
  | { readonly code: ErrorCode; readonly message: string }
);

/** Answers the calls that `remoteShards` makes at the other end of `port`. */
export function serveShards(port: MessagePort, shards: Shards): void {
  port.on('message', ({ id, method, request }: Call) => {
    shards[method](request).then(
      (result) => port.postMessage({ id, result }),
      (error: unknown) => {
        const { code, message } = QuorliteError.from(error, 'not-ready');
        port.postMessage({ id, code, message });
      },
    );
  });
}

/** Returns a proxy for the shards served at the other end of `port`. */
export function remoteShards(port: MessagePort): Shards {
  const open = new Map<number, PromiseWithResolvers<never>>();
  let lastId = 0;
  port.on('message', (answer: Answer) => {
    const call = open.get(answer.id);
    open.delete(answer.id);
    if ('code' in answer) call?.reject(new QuorliteError(answer.code, answer.message));
    else call?.resolve(answer.result);
  });
  const remote = (method: keyof Shards) => (request?: unknown) => {
    const call = Promise.withResolvers<never>();
    open.set(++lastId, call);
    port.postMessage({ id: lastId, method, request });
    return call.promise;
  };
  return {
    open: remote('open'),
    members: remote('members'),
    execute: remote('execute'),
    query: remote('query'),
    changes: remote('changes'),
    abandon: remote('abandon'),
  };
}
