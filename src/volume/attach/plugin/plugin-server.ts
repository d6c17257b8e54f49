/** The transport of Docker's plugin protocol: each call is a POST of JSON on a Unix socket. */

import { once } from 'node:events';
import fs from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { dirname } from 'node:path';

import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { isOperational, isSystemError, nullIf } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';

/** One request of an engine. */
export interface PluginCall {
  /** For example `/VolumeDriver.Mount`. */
  readonly path: string;
  readonly body: string;
  /** Aborted when the engine no longer waits for the answer. */
  readonly signal: AbortSignal;
}

/** Resolves with the JSON of the answer, or with `hang up` to close the connection without one. */
export type PluginHandler = (call: PluginCall) => Promise<object | 'hang up'>;

/** A request has a name, an id and a few options. */
export const PLUGIN_BODY_BYTES_MAX = 65_536;

/** An engine has one connection for each container that starts or stops. */
const CONNECTIONS_MAX = 1024;

/** The size of `sun_path` on Linux, without its final zero. */
const PATH_BYTES_MAX = 107;

/** Without keep-alive, an engine never sends a call on a connection that the node is closing. */
const HEADERS = { 'content-type': 'application/vnd.docker.plugins.v1+json', connection: 'close' };

/** Listens on a socket that only the node's user can use. Closing the server removes the socket. */
export async function listenAsPlugin(
  socket: string,
  scope: Scope,
  handler: PluginHandler,
): Promise<Server> {
  const server = createServer((request, response) => {
    answer(request, response, handler).catch((error: unknown) => {
      if (!request.socket.destroyed) scope.expect(error, isOperational, isSystemError);
      // Podman reads `Err` only after a status other than 200.
      response.writeHead(500, HEADERS).end(JSON.stringify({ Err: messageOf(error) }));
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  await makeRoomFor(socket);
  // `listen` creates the socket before it returns, so the socket never has a wider mode.
  const mask = process.umask(0o077);
  server.listen(socket);
  process.umask(mask);
  await once(server, 'listening');
  return server.on('error', ({ message }) => {
    scope.logger.warn?.('The volume plugin cannot accept a connection', { reason: message });
  });
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  handler: PluginHandler,
): Promise<void> {
  const gone = new AbortController();
  response.once('close', () => gone.abort(new QuorliteError('timeout', 'the engine has given up')));
  const body = await readBody(request);
  const result = await handler({ path: String(request.url), body, signal: gone.signal });
  if (result === 'hang up') response.destroy();
  else response.writeHead(200, HEADERS).end(JSON.stringify(result));
}

async function readBody(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= PLUGIN_BODY_BYTES_MAX) chunks.push(chunk);
  }
  if (bytes <= PLUGIN_BODY_BYTES_MAX) return Buffer.concat(chunks).toString();
  throw new QuorliteError('invalid-request', `the request exceeds ${PLUGIN_BODY_BYTES_MAX} bytes`);
}

/** Makes the folder, and removes the socket of a killed node, but nothing else. */
async function makeRoomFor(socket: string): Promise<void> {
  if (Buffer.byteLength(socket) > PATH_BYTES_MAX)
    throw new Error(`the path of a socket has at most ${PATH_BYTES_MAX} bytes`);
  fs.mkdirSync(dirname(socket), { recursive: true, mode: 0o700 });
  const found = fs.lstatSync(socket, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!found.isSocket()) throw new Error('that path exists, and is not a socket');
  const probe = connect(socket);
  const connected = await once(probe, 'connect').catch(nullIf(isRefusal));
  probe.destroy();
  if (connected !== null) throw new Error('another process listens there');
  fs.rmSync(socket);
}

function isRefusal(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ECONNREFUSED';
}
