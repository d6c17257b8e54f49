import { createRequire } from 'node:module';

import type { WebSocket } from 'ws';
import type * as Ws from 'ws';

/** Turns HTTP connections into WebSockets. */
export type SocketServer = Pick<Ws.WebSocketServer, 'handleUpgrade'>;

/**
 * Creates a WebSocket server. `ws` is loaded for the first client, because most nodes never have
 * one. It is not imported, because an ESM bundle that contains this CommonJS package fails while it
 * loads, before `open()` can report the remedy.
 */
export function socketServer(options: Ws.ServerOptions): SocketServer {
  let server: Ws.WebSocketServer | null = null;
  return {
    handleUpgrade: (...upgrade) => {
      const { WebSocketServer } = createRequire(import.meta.url)('ws') as typeof Ws;
      server ??= new WebSocketServer(options);
      server.handleUpgrade(...upgrade);
    },
  };
}

/**
 * Answers a WebSocket client's pings, with at most one pong queued at a time. The automatic pongs
 * of `ws` pile up without limit if the client does not read, so the server must set `autoPong` to
 * false. RFC 6455, section 5.5.3, allows answering only the latest of several pings.
 */
export function answerPings(client: WebSocket): void {
  let isSending = false;
  let unanswered: Buffer | null = null;
  const onPing = (data: Buffer): void => {
    unanswered = isSending ? data : null;
    if (isSending) return;
    isSending = true;
    client.pong(data, false, () => {
      isSending = false;
      if (unanswered !== null) onPing(unanswered);
    });
  };
  client.on('ping', onPing);
}
