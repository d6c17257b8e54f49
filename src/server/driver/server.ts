import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';

import { DriverClient, type DriverDatabases } from './client.ts';
import { Handles } from './handles.ts';
import type { Link } from './protocol.ts';

/** Serves the drivers in all processes and threads of one copy of an application. */
export class DriverServer {
  readonly #server: Server;
  readonly #handles: Handles;
  readonly #clients = new Map<Socket, Promise<void>>();

  /** Listens at the paths of `link`, whose directory only this user may enter. */
  static async listen(link: Link, databases: DriverDatabases): Promise<DriverServer> {
    const server = new DriverServer(link, databases);
    try {
      await once(server.#server.listen(link.socket), 'listening');
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  constructor(link: Link, databases: DriverDatabases) {
    this.#handles = new Handles(link.outdated);
    this.#server = createServer((socket) => {
      const { ended } = new DriverClient(socket, databases, this.#handles);
      this.#clients.set(socket, ended);
      void ended.then(() => this.#clients.delete(socket));
    });
  }

  /** Disconnects all drivers. Resolves when their calls have ended. */
  async close(): Promise<void> {
    this.#server.close();
    for (const socket of this.#clients.keys()) socket.destroy();
    await Promise.all(this.#clients.values());
    this.#handles.close();
  }
}
