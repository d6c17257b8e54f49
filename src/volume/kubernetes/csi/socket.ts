/** Serves gRPC to kubelet, on a Unix socket that only root can use. */

import { createServer } from 'node:net';

import { type handleUnaryCall, ServerCredentials, status } from '@grpc/grpc-js';

import { makeServer } from '../../../base/net/grpc-listener.ts';
import type { ServiceName } from '../../../base/net/proto.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import { isExternal } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { listenLocally } from '../../../process/local-socket.ts';
import { csiCodeOf } from './errors.ts';

/** Answers a call. `remainingMs` is the time until the caller's deadline, or Infinity. */
type CsiMethod = (request: never, remainingMs: number) => Promise<object> | object;

/** A service with its methods. */
export interface CsiService extends ServiceName {
  readonly methods: Readonly<Record<string, CsiMethod>>;
}

/** CSI allows 4 KiB for each map, list and path of a request. */
const MESSAGE_BYTES_MAX = 65_536;

/** kubelet opens a connection for each call, and a machine has some hundred pods at most. */
const CONNECTIONS_MAX = 2048;

/** Kubernetes cuts the text of an event at 1,024 characters. */
const DETAILS_LENGTH_MAX = 800;

/** Replaces the socket at `file`. When `scope` stops, the socket goes and running calls finish. */
export async function serveAtSocket(
  file: string,
  given: readonly CsiService[],
  scope: Scope,
): Promise<void> {
  const services = given.map(({ methods, ...service }) => {
    const handlers = Object.entries(methods).map(
      ([name, one]) => [name, handlerOf(one, scope)] as const,
    );
    return { ...service, handlers: Object.fromEntries(handlers) };
  });
  const server = makeServer({ services, messageBytesMax: MESSAGE_BYTES_MAX });
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const listener = createServer((socket) => injector.injectConnection(socket.unref()));
  listener.maxConnections = CONNECTIONS_MAX;
  await listenLocally(listener, file);
  listener.on('error', (error) => {
    scope.logger.warn?.('Cannot accept a call of kubelet', { reason: error.message });
  });
  scope.onStop(() => {
    listener.close();
    injector.destroy();
  });
}

function handlerOf(method: CsiMethod, scope: Scope): handleUnaryCall<unknown, object> {
  return (call, reply) => {
    const remainingMs = Number(call.getDeadline()) - scope.clock.calendar();
    const answer = async (): Promise<object> => await method(call.request as never, remainingMs);
    void answer().then(
      (result) => reply(null, result),
      (error: unknown) => {
        scope.expect(error, isExternal);
        const details = messageOf(error).slice(0, DETAILS_LENGTH_MAX).toWellFormed();
        reply({ code: status[csiCodeOf(error)], details });
      },
    );
  };
}
