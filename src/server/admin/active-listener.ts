import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';

import { parseAddress } from '../../base/pure/address.ts';
import type { Address } from '../../base/pure/ids.ts';
import { listenError, malformedAddress } from '../../base/pure/listen-error.ts';

/** The port has no login, and must not use up the node's descriptors. Balancers need few. */
const CONNECTIONS_MAX = 64;
const REQUEST_MS = 5000;

/** HAProxy checks with OPTIONS unless it is told otherwise. */
const METHODS: ReadonlySet<unknown> = new Set(['GET', 'HEAD', 'OPTIONS']);

/**
 * Serves `/active`, and nothing else, in plain HTTP until it is disposed of.
 *
 * @throws {QuorliteError} `address`
 */
export async function listenForBalancers(
  address: Address,
  isActive: () => boolean,
): Promise<Disposable> {
  const parsed = parseAddress(address);
  if (parsed === null) throw malformedAddress('load balancers', address);
  const limits = { requestTimeout: REQUEST_MS, connectionsCheckingInterval: 1000 };
  const server = createServer(limits, (request, response) => {
    const [status, text] = answerTo(request, isActive());
    response.writeHead(status, { 'Content-Type': 'text/plain', Connection: 'close' }).end(text);
  });
  limitConnections(server);
  await once(server.listen(parsed), 'listening').catch((cause: unknown) => {
    throw listenError('load balancers', address, cause);
  });
  // A failure to accept one connection must not end the node. The balancer asks again.
  server.on('error', () => {});
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

function answerTo({ method, url }: IncomingMessage, isActive: boolean): [number, string] {
  if (url?.split('?', 1)[0] !== '/active' || !METHODS.has(method))
    return [404, 'this port serves only GET /active'];
  return isActive ? [200, 'active'] : [503, 'standby'];
}

/** Closes the oldest connection at the limit, so that silent ones cannot keep a balancer out. */
function limitConnections(server: Server): void {
  const open = new Set<IncomingMessage['socket']>();
  server.on('connection', (socket) => {
    const [oldest] = open;
    if (oldest !== undefined && open.size === CONNECTIONS_MAX) open.delete(oldest.destroy());
    open.add(socket);
    socket.on('close', () => open.delete(socket));
  });
}
