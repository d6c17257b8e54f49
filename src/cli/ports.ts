import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/**
 * This range is below the ephemeral ports (from 32768 on Linux, 49152 elsewhere). While a node is
 * down, any outgoing connection could take its port if it were ephemeral, even the connection of a
 * peer that is trying to reach that port.
 */
const FREE_PORTS = { low: 12_000, high: 32_000 } as const;
const TRIES_MAX = 1000;
const HOST = '127.0.0.1';

/** Whether `port` can be bound on 127.0.0.1. */
export async function isPortFree(port: number): Promise<boolean> {
  const server = createServer();
  const { promise, resolve } = Promise.withResolvers<boolean>();
  server.once('error', () => resolve(false));
  server.listen({ host: HOST, port, exclusive: true }, () => server.close(() => resolve(true)));
  return promise;
}

/** Finds up to `wanted` distinct free ports on this machine. */
export async function findFreePorts(wanted: number): Promise<readonly number[]> {
  const found = new Set<number>();
  for (let tries = 0; tries < TRIES_MAX && found.size < wanted; tries++) {
    const port = randomInt(FREE_PORTS.low, FREE_PORTS.high);
    if (!found.has(port) && (await isPortFree(port))) found.add(port);
  }
  return [...found];
}
