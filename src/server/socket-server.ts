import { createRequire } from 'node:module';

import type * as Ws from 'ws';

/**
 * Creates a WebSocket server. `ws` is loaded here and not imported, because an ESM bundle that
 * contains this CommonJS package fails while it loads, before `open()` can report the remedy.
 */
export function socketServer(options: Ws.ServerOptions): Ws.WebSocketServer {
  const { WebSocketServer } = createRequire(import.meta.url)('ws') as typeof Ws;
  return new WebSocketServer(options);
}
