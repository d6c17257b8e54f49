import type { Socket } from 'node:net';

import { type TcpOptions, TcpTransport } from '../peer/tcp.ts';

/** Maximum number of client connections. Further ones are closed immediately. */
const CONNECTIONS_MAX = 1024;

/** Time allowed for sending pending responses at shutdown. */
const GRACE_MS = 1000;

/** An HTTP/2 server without a listener. */
export interface Http2Clients {
  accept(socket: Socket): void;
  /** Asks its clients to disconnect. */
  close(): void;
}

/** A transport that shares its address with an HTTP/2 server. */
export class SharedTransport extends TcpTransport {
  readonly #sockets: Set<Socket>;
  readonly #clients: Http2Clients;

  constructor(options: TcpOptions, clients: Http2Clients) {
    const sockets = new Set<Socket>();
    const onHttp2 = (socket: Socket): void => {
      sockets.add(socket.once('close', () => sockets.delete(socket)));
      if (sockets.size > CONNECTIONS_MAX) socket.destroy();
      else clients.accept(socket);
    };
    super({ ...options, onHttp2 });
    this.#sockets = sockets;
    this.#clients = clients;
  }

  /** The listener closes only when the connections of clients have closed, too. */
  override close(): Promise<void> {
    this.#clients.close();
    const grace = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, GRACE_MS);
    return super.close().finally(() => clearTimeout(grace));
  }
}
