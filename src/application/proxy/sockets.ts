/** The listeners of the proxy, and its connections to the application. */

import { once } from 'node:events';
import { createServer, isIPv6, type Server, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';

import { type HostPort, parseAddress } from '../../base/pure/address.ts';
import { must } from '../../base/pure/assert.ts';
import type { Address } from '../../base/pure/ids.ts';
import { listenError } from '../../base/pure/listen-error.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { memoryShare } from '../../base/system/memory.ts';
import { spareDescriptors } from '../../base/system/open-files.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { within } from '../../base/system/waiting.ts';
import { parseTarget } from '../../process/target-address.ts';
import type { Endpoint } from './endpoint.ts';
import type { ApplicationProxy, ProxySettings } from './proxy.ts';
import type { ProxyRoute } from './routes.ts';
import { SOCKET_OPTIONS, SocketEndpoint } from './socket-endpoint.ts';
import type { ProxyRequest } from './stream-codec.ts';
import { dialTarget, type TargetUser } from './targets.ts';

/** A target on this machine answers at once, unless its queue of new connections is full. */
export const CONNECT_MS = 2000;

/** How many new connections may wait for the node. The kernel lowers it to `somaxconn`. */
const BACKLOG = 65_535;

/** After a longer turn of the event loop, new clients are likely to be in a listener's queue. */
const SHORT_TURN_MS = 1;

/** A node that stays busy closes its listeners after so many long turns. */
const LONG_TURNS_MAX = 100;

/** How long a client may take no bytes, or stay silent after the application has closed. */
const STALL_MS = 300_000;

/** More would overwhelm an application that has only just started. */
const WAITING_MAX = 1024;

/** Returns the limits of a proxy on this machine. */
export function proxyLimits(): Pick<ProxySettings, 'waitingMax' | 'connectionsMax'> {
  // The proxies have half of the descriptors, and a connection takes two.
  const connectionsMax = Math.min(memoryShare('proxied'), Math.ceil(spareDescriptors() / 4));
  return { waitingMax: WAITING_MAX, connectionsMax };
}

/** Like `listenOnRoutes`, and gives each client to `proxy`. */
export async function listenForProxy(
  proxy: ApplicationProxy,
  routes: readonly ProxyRoute[],
  logger: Logger,
): Promise<() => Promise<void>> {
  const stop = await listenOnRoutes(routes, (...client) => void proxy.accept(...client), logger);
  for (const route of routes) logger.info?.('The proxy listens', { ...route });
  return stop;
}

/**
 * Listens on all routes. The returned function stops that, and leaves open connections alone.
 *
 * @throws {QuorliteError} `address`
 */
export async function listenOnRoutes(
  routes: readonly ProxyRoute[],
  accept: (client: Endpoint, request: ProxyRequest) => void,
  logger: Logger,
): Promise<() => Promise<void>> {
  const servers: Server[] = [];
  let accepted = 0;
  // The kernel resets the connections in a closed listener's queue, so take those first.
  const stop = async (): Promise<void> => {
    await whenQueuesEmpty(() => accepted);
    for (const server of servers.splice(0)) server.close();
  };
  for (const { listen, target } of routes) {
    const server = createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (socket) => {
      accepted++;
      const request = requestOf(socket, target);
      if (request === null) socket.destroy();
      else accept(new SocketEndpoint(socket, STALL_MS), request);
    });
    servers.push(server);
    const options = {
      ...hostPortOf(listen),
      backlog: BACKLOG,
      ipv6Only: leavesIpv4(listen, routes),
    };
    await once(server.listen(options), 'listening').catch(async (error: unknown) => {
      await stop();
      throw listenError('clients', listen, error);
    });
    server.on('error', ({ message }) => {
      logger.error?.('The proxy cannot accept a connection', { listen, reason: message });
    });
  }
  return stop;
}

/** Connects to the target of a request. With `sendsHeader`, it begins with the PROXY protocol. */
export async function connectToTarget(
  request: ProxyRequest,
  sendsHeader: boolean,
  user: TargetUser,
): Promise<Endpoint> {
  const address = parseTarget(request.target);
  const socket = (await dialTarget(address, user)).pause();
  const endpoint = new SocketEndpoint(socket, 0);
  if ((await within(SYSTEM_CLOCK, CONNECT_MS, once(socket, 'connect'))) === undefined) {
    socket.destroy();
    throw new Error(`${request.target} does not accept`);
  }
  // While nothing listens, the kernel can choose the target's port for this very socket.
  if (
    'port' in address &&
    socket.localPort === socket.remotePort &&
    socket.localAddress === socket.remoteAddress
  ) {
    endpoint.reset();
    throw new Error(`nothing listens on ${request.target}`);
  }
  if (sendsHeader) socket.write(proxyHeaderOf(request));
  return endpoint;
}

/** Returns the first line of a connection in version 1 of HAProxy's PROXY protocol. */
export function proxyHeaderOf({ client, listener }: Omit<ProxyRequest, 'target'>): string {
  const family = client.host.includes(':') ? 'TCP6' : 'TCP4';
  return `PROXY ${family} ${client.host} ${listener.host} ${client.port} ${listener.port}\r\n`;
}

/** Resolves at the end of a short turn of the event loop in which no client was accepted. */
async function whenQueuesEmpty(countAccepted: () => number): Promise<void> {
  const limit = countAccepted() + BACKLOG;
  let longTurns = 0;
  await setImmediate();
  while (countAccepted() < limit && longTurns < LONG_TURNS_MAX) {
    const before = countAccepted();
    const startedMs = performance.now();
    await setImmediate();
    if (countAccepted() > before) continue;
    if (performance.now() - startedMs < SHORT_TURN_MS) return;
    longTurns++;
  }
}

/** `[::]` takes IPv4 clients too, unless another route has an IPv4 address on its port. */
function leavesIpv4(listen: Address, routes: readonly ProxyRoute[]): boolean {
  const own = hostPortOf(listen);
  const all = routes.map((route) => hostPortOf(route.listen));
  return isIPv6(own.host) && all.some(({ host, port }) => port === own.port && !isIPv6(host));
}

/** Returns null if the client has already gone. */
function requestOf(socket: Socket, target: Address): ProxyRequest | null {
  const client = plainAddressOf(socket.remoteAddress, socket.remotePort);
  const listener = plainAddressOf(socket.localAddress, socket.localPort);
  return client && listener && { target, client, listener };
}

/** Removes the zone of an IPv6 address, and the prefix of an IPv4 client on an IPv6 socket. */
function plainAddressOf(host: string | undefined, port: number | undefined): HostPort | null {
  if (host === undefined || port === undefined) return null;
  return { host: host.replace(/^::ffff:(?=\d+\.)|%.*/, ''), port };
}

function hostPortOf(address: Address): HostPort {
  return must(parseAddress(address), () => `Malformed address ${address}`);
}
