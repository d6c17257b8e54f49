import { once } from 'node:events';
import { request } from 'node:http';
import { request as requestSecurely } from 'node:https';
import net from 'node:net';

import { messageOf } from '../../base/pure/errors.ts';

/**
 * Asks the address of `--health` once, on a new connection. Rejects unless it accepts a TCP
 * connection, or answers a GET with a status below 400. Redirects are not followed.
 */
export async function probeHealth(url: URL, signal: AbortSignal): Promise<void> {
  try {
    await (url.protocol === 'tcp:' ? connectOnce : getOnce)(url, signal);
  } catch (cause) {
    // A name with several addresses fails with an error that has no message of its own.
    const first: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
    throw new Error(messageOf(first), { cause });
  }
}

async function connectOnce({ hostname, port }: URL, signal: AbortSignal): Promise<void> {
  const socket = net.connect({
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port),
    signal,
  });
  await once(socket, 'connect');
  socket.destroy();
}

function getOnce(url: URL, signal: AbortSignal): Promise<void> {
  const send = url.protocol === 'https:' ? requestSecurely : request;
  const headers = { 'User-Agent': 'quorlite-health' };
  // The certificate is not checked: it names the public host, and not this machine.
  const options = { agent: false, headers, rejectUnauthorized: false, signal };
  return new Promise((resolve, reject) => {
    send(url, options, (response) => {
      const status = Number(response.statusCode);
      response.on('error', reject).resume();
      response.on('end', () => (status < 400 ? resolve() : reject(new Error(`status ${status}`))));
    })
      .on('error', reject)
      .end();
  });
}
