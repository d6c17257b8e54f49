/** Makes handlers for grpc-js out of asynchronous functions and generators. */

import type { Writable } from 'node:stream';

import type { handleUnaryCall, ServerUnaryCall } from '@grpc/grpc-js';

import { AssertionError } from '../../base/pure/assert.ts';
import { WaitingCaller } from '../../base/pure/caller.ts';
import { type Call, type ServiceParts, whenEnded } from './call.ts';
import { statusOf } from './status.ts';

/** Creates the handler of a unary gRPC method, which sends one response. */
export function unary<Request>(
  parts: ServiceParts,
  run: (parts: ServiceParts, call: ServerUnaryCall<Request, object>) => Promise<object>,
): handleUnaryCall<Request, object> {
  return (call, answer) => {
    run(parts, call).then(
      (response) => answer(null, response),
      (error: unknown) => answer(statusOf(error, parts.logger)),
    );
  };
}

/** Creates a streaming handler, which produces each response once the previous one is sent. */
export function streaming<Streamed extends Call & Writable>(
  parts: ServiceParts,
  run: (parts: ServiceParts, call: Streamed) => AsyncIterable<object>,
): (call: Streamed) => void {
  return (call) => {
    send(call, run(parts, call)).catch((error: unknown) => {
      // Reading from a cancelled call throws. Ignore the error, because the client is gone.
      if (call.cancelled && !(error instanceof AssertionError)) return;
      call.emit('error', statusOf(error, parts.logger));
    });
  };
}

async function send(call: Call & Writable, responses: AsyncIterable<object>): Promise<void> {
  const client = new WaitingCaller();
  whenEnded(call, () => client.leave());
  for await (const response of responses) {
    await new Promise<void>((resolve) => {
      client.onDisconnect(resolve);
      call.write(response, () => resolve());
    });
    if (client.isGone) return;
  }
  call.end();
}
