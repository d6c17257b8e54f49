import { createServer } from 'node:http';
import type { Socket } from 'node:net';

import { WebSocket, WebSocketServer } from 'ws';

import type { Address } from '../../base/pure/ids.ts';
import { WRONG_PORT_MESSAGE } from './handshake.ts';
import {
  CHUNK_BYTES_MAX,
  statusError,
  type Tunnel,
  TunnelRefusal,
  type TunnelStream,
} from './tunnel.ts';

/** Carries each peer connection in a WebSocket. See docs/internals/wire.md. */
export const WEBSOCKET_TUNNEL: Tunnel = { protocols: [], dial, accept };

const PATH = '/quorlite/peer/v1';
const OPTIONS = { maxPayload: CHUNK_BYTES_MAX, perMessageDeflate: false, autoPong: false };

const upgrader = new WebSocketServer({
  ...OPTIONS,
  noServer: true,
  clientTracking: false,
  path: PATH,
  // Reject browsers, which always send an Origin header. A node on a loopback address may run
  // without a cluster secret, so any web page could otherwise connect to it as a peer.
  verifyClient: ({ req }, answer) => answer(req.headers.origin === undefined, 403),
});

function dial(socket: Socket, stream: TunnelStream, address: Address): void {
  const webSocket = new WebSocket(`ws://${address}${PATH}`, {
    ...OPTIONS,
    createConnection: () => socket,
  });
  webSocket.on('open', () => attach(webSocket, stream));
  webSocket.on('unexpected-response', (_, { statusCode = 0 }) => {
    stream.destroy(statusError('websocket', statusCode));
  });
  webSocket.on('error', (error: NodeJS.ErrnoException) => {
    const isOther = error.code?.startsWith('HPE_') === true;
    stream.destroy(
      isOther ? new TunnelRefusal('websocket', 'the response is not HTTP/1.1') : error,
    );
  });
}

function accept(socket: Socket, stream: TunnelStream): void {
  // This server never listens: it only parses the request of one socket.
  const server = createServer((_, response) => {
    response.writeHead(426, { connection: 'close', upgrade: 'websocket' }).end(WRONG_PORT_MESSAGE);
  });
  server.on('upgrade', (request, upgraded, head) => {
    upgrader.handleUpgrade(request, upgraded, head, (webSocket) => attach(webSocket, stream));
  });
  server.emit('connection', socket);
}

function attach(webSocket: WebSocket, stream: TunnelStream): void {
  webSocket.on('message', (chunk: Buffer) => stream.receive(chunk));
  webSocket.on('error', (error) => stream.destroy(error));
  webSocket.on('ping', (data) => {
    // Reply only if the send buffer is empty. Otherwise a client that pings but never reads could
    // fill this node's memory with pongs.
    if (webSocket.bufferedAmount === 0) webSocket.pong(data);
  });
  stream.attach(webSocket);
}
