import { once } from 'node:events';
import { request } from 'node:http';
import net from 'node:net';
import tls from 'node:tls';

import { messageOf } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';
import { parseTarget, placeOfTarget, type TargetAddress } from '../../process/target-address.ts';
import type { ProxyRoute } from '../proxy/routes.ts';
import { proxyHeaderOf } from '../proxy/sockets.ts';
import { dialTarget, type TargetUser } from '../proxy/targets.ts';

/** How to ask an application. */
export interface ProbeOptions {
  /** The ports of these addresses expect the PROXY protocol. */
  readonly proxied: readonly Address[];
  readonly user: TargetUser;
  /** A check of `tcp:` fails if the port closes before this resolves, and has sent nothing. */
  readonly keepOpen?: (socket: net.Socket) => Promise<void>;
}

/** The options that say where an application listens. */
export interface TargetOptions {
  readonly health: string | null;
  readonly proxy: readonly ProxyRoute[];
}

/**
 * Asks the address of `--health` once, on a new connection. Rejects unless it accepts a
 * connection, or answers a GET with a status below 400. Redirects are not followed.
 */
export async function probeHealth(
  url: URL,
  signal: AbortSignal,
  { proxied, user, keepOpen }: ProbeOptions,
): Promise<void> {
  const address = healthAddressOf(url);
  const page = pageOf(url);
  const places = proxied.map((target) => placeOfTarget(parseTarget(target)));
  // An error also reaches the step that waits.
  const socket = (await dialTarget(address, user)).on('error', () => {});
  try {
    await once(socket, 'connect', { signal });
    if (places.includes(placeOfTarget(address))) await sendHeader(socket);
    if (url.protocol === 'tcp:' && keepOpen !== undefined)
      await Promise.race([firstByte(socket, signal), keepOpen(socket)]);
    if (page !== null)
      await getOnce(
        page,
        url.protocol === 'https:' ? secured(socket, hostOf(url)) : socket,
        signal,
      );
  } catch (cause) {
    // A name with several addresses fails with an error that has no message of its own.
    const first: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
    throw new Error(messageOf(first), { cause });
  } finally {
    socket.destroy();
  }
}

/** Returns where a health check connects. */
export function healthAddressOf(url: URL): TargetAddress {
  if (url.protocol === 'unix:') return { path: decodeURI(url.pathname.replace(/:.*/, '')) };
  return { host: hostOf(url), port: Number(url.port || (url.protocol === 'https:' ? 443 : 80)) };
}

/** Returns the addresses at which the node expects the application. */
export function targetsOf({ health, proxy }: TargetOptions): TargetAddress[] {
  const targets = proxy.map(({ target }) => parseTarget(target));
  return health === null ? targets : [...targets, healthAddressOf(new URL(health))];
}

/** Returns the paths of the Unix sockets among those. */
export function socketPathsOf(options: TargetOptions): string[] {
  return targetsOf(options).flatMap((target) => ('path' in target ? [target.path] : []));
}

function hostOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, '');
}

/** Returns what to GET, or null if a connection is enough. `unix:/socket:/page` is nginx's form. */
function pageOf(url: URL): URL | null {
  if (url.protocol !== 'unix:') return url.protocol === 'tcp:' ? null : url;
  const page = /:(.*)/.exec(url.pathname)?.[1];
  return page === undefined ? null : new URL(`http://localhost${page}${url.search}`);
}

async function firstByte(socket: net.Socket, signal: AbortSignal): Promise<void> {
  if (!socket.destroyed) await once(socket, 'readable', { signal });
  if (socket.read() === null) throw new Error('the port closes each connection at once');
}

function sendHeader(socket: net.Socket): Promise<void> {
  // A Unix socket has no addresses, and not every server takes a header without them.
  const {
    localAddress = '127.0.0.1',
    localPort = 1,
    remoteAddress = '127.0.0.1',
    remotePort = 80,
  } = socket;
  const header = proxyHeaderOf({
    client: { host: localAddress, port: localPort },
    listener: { host: remoteAddress, port: remotePort },
  });
  return new Promise((resolve, reject) => {
    socket.write(header, (error) => (error ? reject(error) : resolve()));
  });
}

/** The certificate is not checked: it names the public host, and not this machine. */
function secured(socket: net.Socket, host: string): net.Socket {
  const name = net.isIP(host) === 0 ? { servername: host } : {};
  return tls.connect({ socket, ...name, rejectUnauthorized: false });
}

function getOnce(url: URL, socket: net.Socket, signal: AbortSignal): Promise<void> {
  const headers = { Host: url.host, 'User-Agent': 'quorlite-health' };
  const options = { protocol: 'http:', createConnection: () => socket, headers, signal };
  return new Promise((resolve, reject) => {
    request(url, options, (response) => {
      const status = Number(response.statusCode);
      response.on('error', reject).resume();
      response.on('end', () => (status < 400 ? resolve() : reject(new Error(`status ${status}`))));
    })
      .on('error', reject)
      .end();
  });
}
