import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { createServer } from 'node:net';

import { QuorliteError } from '../pure/errors.ts';

/**
 * The range in which to look for free ports. It lies below the ephemeral ports, which the operating
 * system assigns to outgoing connections (from 32768 on Linux, 49152 elsewhere). So no outgoing
 * connection can take a node's port while the node is down.
 */
const FREE_PORTS = { low: 22_000, high: 32_000 };
/**
 * A TCP port is reserved by binding a UDP port as a lock. The lock's port number is lower by this
 * offset, because gossip discovery already uses the UDP port with the same number as the TCP port.
 */
const LOCK_OFFSET = 10_000;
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

/**
 * Returns `count` consecutive free TCP ports, from `low` up to but not including `high`. Until this
 * process exits, no other call returns these ports, not even a call in another process. A server
 * therefore keeps its port while it starts or restarts.
 */
export async function findFreePorts(
  count: number,
  { low, high }: { readonly low: number; readonly high: number } = FREE_PORTS,
): Promise<readonly number[]> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const first = randomInt(low, high - count + 1);
    const ports = Array.from({ length: count }, (_, at) => first + at);
    const locks = await Promise.all(ports.map(lockPort));
    // isPortFree() binds a port briefly, which could keep another process from starting its server
    // on that port. So test the ports only if this process has locked all of them.
    if (!locks.includes(null) && (await Promise.all(ports.map(isPortFree))).every(Boolean))
      return ports;
    for (const lock of locks) lock?.close();
  }
  const text = `Cannot find ${count} consecutive free ports between ${low} and ${high}`;
  throw new QuorliteError('unavailable', text);
}

/**
 * Reserves a TCP port by binding a UDP port that serves as its lock. The operating system releases
 * the lock when the process exits. Returns null if the port is already reserved.
 */
async function lockPort(port: number): Promise<Socket | null> {
  const socket = createSocket('udp4').unref();
  const { promise, resolve } = Promise.withResolvers<Socket | null>();
  socket.once('error', () => socket.close(() => resolve(null)));
  socket.bind({ address: HOST, port: port - LOCK_OFFSET, exclusive: true }, () => resolve(socket));
  return promise;
}
