/** Lets the pods of machines without data see each other, before any of them starts a node. */

import { once } from 'node:events';
import https from 'node:https';
import net from 'node:net';

import type { HostPort } from '../../../base/pure/address.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { Presence } from './pod-peers.ts';
import { podError, type PodSource } from './pod-source.ts';

/** A machine that is off does not refuse a connection. */
const ANSWER_MS = 3000;

/** Asks a machine's two ports. `ca` is the cluster's CA in PEM. */
export async function presenceAt(
  host: string,
  { httpPort, peerPort }: Pick<PodSource, 'httpPort' | 'peerPort'>,
  ca: string,
): Promise<Presence> {
  if (!(await accepts({ host, port: peerPort }))) return 'absent';
  return (await isReady({ host, port: httpPort }, ca)) ? 'serving' : 'present';
}

/** Accepts connections at the peer address until it is disposed. @throws {QuorliteError} */
export async function showPresence(address: HostPort): Promise<AsyncDisposable> {
  const server = net.createServer((socket) => socket.destroy()).listen(address);
  await once(server, 'listening').catch((error: unknown) => {
    throw podError(`${messageOf(error)}. Free that port, or give the cluster another`);
  });
  return server;
}

function accepts(address: HostPort): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ ...address, timeout: ANSWER_MS });
    const end = (isAccepted: boolean): void => {
      socket.destroy();
      resolve(isAccepted);
    };
    socket.on('connect', () => end(true));
    socket.on('timeout', () => end(false));
    socket.on('error', () => end(false));
  });
}

function isReady(address: HostPort, ca: string): Promise<boolean> {
  return new Promise((resolve) => {
    const signal = AbortSignal.timeout(ANSWER_MS);
    const request = https.get({ ...address, path: '/readyz', ca, agent: false, signal });
    request.on('response', ({ statusCode }) => {
      resolve(statusCode === 200);
      request.destroy();
    });
    request.on('error', () => resolve(false));
  });
}
