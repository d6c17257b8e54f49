import { once } from 'node:events';
import { request } from 'node:http';
import net from 'node:net';
import tls from 'node:tls';

import { type HostPort, parseAddress } from '../../base/pure/address.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';
import { proxyHeaderOf } from './proxy/sockets.ts';

/**
 * Asks the address of `--health` once, on a new connection. Rejects unless it accepts a TCP
 * connection, or answers a GET with a status below 400. Redirects are not followed. The ports of
 * the addresses in `proxied` expect the PROXY protocol.
 */
export async function probeHealth(
  url: URL,
  signal: AbortSignal,
  proxied: readonly Address[],
): Promise<void> {
  const { host, port } = healthAddressOf(url);
  const isSecure = url.protocol === 'https:';
  // An error also reaches the step that waits.
  const socket = net.connect({ host, port }).on('error', () => {});
  try {
    await once(socket, 'connect', { signal });
    if (proxied.some((target) => parseAddress(target)?.port === port)) await sendHeader(socket);
    if (url.protocol !== 'tcp:')
      await getOnce(url, isSecure ? secured(socket, host) : socket, signal);
  } catch (cause) {
    // A name with several addresses fails with an error that has no message of its own.
    const first: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
    throw new Error(messageOf(first), { cause });
  } finally {
    socket.destroy();
  }
}

/** Returns where a health check connects. */
export function healthAddressOf(url: URL): HostPort {
  const host = url.hostname.replace(/^\[|\]$/g, '');
  return { host, port: Number(url.port || (url.protocol === 'https:' ? 443 : 80)) };
}

function sendHeader(socket: net.Socket): Promise<void> {
  const header = proxyHeaderOf({
    client: { host: String(socket.localAddress), port: Number(socket.localPort) },
    listener: { host: String(socket.remoteAddress), port: Number(socket.remotePort) },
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
