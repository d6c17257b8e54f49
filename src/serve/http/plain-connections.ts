/**
 * The fast path. It reads simple ("plain") requests directly from their sockets and serves them in
 * order; see `plain-head.ts` for the definition. When any other request arrives, the connection and
 * its unprocessed bytes go to Node's HTTP server for good. So this code never responds to a request
 * that it does not fully understand.
 */

import type { Socket } from 'node:net';

import type { BodyBudget } from './body-budget.ts';
import type { ConnectionTracker } from './connection-tracker.ts';
import type { Exchange } from './exchange.ts';
import type { HttpLimits } from './limits.ts';
import { PlainConnection } from './plain-connection.ts';
import type { PlainHead } from './plain-head.ts';

/** The server components that the fast path uses. */
export interface PlainConnectionsOptions {
  readonly limits: HttpLimits;
  readonly tracker: ConnectionTracker;
  readonly budget: BodyBudget;
  /** Decides from the request line and headers whether the fast path handles a request. */
  readonly takes: (head: PlainHead) => boolean;
  readonly handle: (exchange: Exchange) => void;
  /** Hands the connection to Node's HTTP server, which has not read from it yet. */
  readonly takeOver: (socket: Socket) => void;
}

/** How often connections are checked for idle and request timeouts. */
const CHECK_INTERVAL_MS = 1_000;

/** All connections that Node's HTTP server has not taken over. */
export class PlainConnections {
  readonly #options: PlainConnectionsOptions;
  readonly #connections = new Set<PlainConnection>();
  #timer: NodeJS.Timeout | null = null;

  constructor(options: PlainConnectionsOptions) {
    this.#options = options;
  }

  /** Begins to read a connection that was just accepted. */
  open(socket: Socket): void {
    const connection = new PlainConnection(socket, {
      ...this.#options,
      onGone: () => {
        this.#connections.delete(connection);
      },
    });
    this.#connections.add(connection);
    this.#timer ??= setInterval(() => {
      this.#look();
    }, CHECK_INTERVAL_MS).unref();
  }

  /** Stops the timeout checks. Does not close any connection. */
  close(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  #look(): void {
    const now = performance.now();
    for (const connection of this.#connections) connection.look(now);
  }
}
