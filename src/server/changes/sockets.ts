import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';

import type { WebSocket } from 'ws';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { DatabaseRegistry } from '../../cluster/catalog/registry.ts';
import { transactionJson } from '../../database/changes/json.ts';
import { findDatabase } from '../find-database.ts';
import type { Gate } from '../gate.ts';
import { endWith } from '../http/client-error.ts';
import { refuse } from '../http/error.ts';
import { MAIN, namespaceIn, parseTarget, senderOf } from '../http/exchange.ts';
import { parseParameters } from '../http/parameters.ts';
import { namespaceOf } from '../http/router.ts';
import { answerPings } from '../pings.ts';
import { socketServer } from '../socket-server.ts';
import { checkReadsAll, Subscriber, type ChangeBatch } from './subscriber.ts';

/** Maximum size of a client's message. It is small because the server ignores these messages. */
const MESSAGE_BYTES_MAX = 1024;

/** WebSocket close codes: RFC 6455, section 7.4.1. */
const GOING_AWAY = 1001;
const INTERNAL_ERROR = 1011;

/** The server components needed to serve subscriptions to row changes. */
export interface ChangeSocketsOptions {
  readonly databases: DatabaseRegistry;
  readonly gate: Gate;
  /** The active subscriptions, which the server ends when it stops. */
  readonly subscribers: Set<{ leave(): void }>;
}

/** Serves `GET /db/changes` over WebSocket, and sends one message for each transaction. */
export class ChangeSockets {
  readonly #options: ChangeSocketsOptions;
  readonly #server = socketServer({
    noServer: true,
    autoPong: false,
    clientTracking: false,
    maxPayload: MESSAGE_BYTES_MAX,
  });

  constructor(options: ChangeSocketsOptions) {
    this.#options = options;
  }

  /** Returns whether a WebSocket upgrade request is for `/db/changes`. */
  static takes({ url = '' }: IncomingMessage): boolean {
    return /^(?:\/dev\/[^/]*)?\/db\/changes$/.test(parseTarget(url).path);
  }

  /** Upgrades the connection to a WebSocket, or closes it with an HTTP error. */
  async accept(request: IncomingMessage, socket: Socket, head: Buffer): Promise<void> {
    try {
      const subscriber = await this.#follow(request);
      const first = await subscriber.next(0);
      this.#server.handleUpgrade(request, socket, head, (client) => {
        answerPings(client);
        void this.#run(client, subscriber, first);
      });
    } catch (cause) {
      endWith(socket, refuse(QuorliteError.from(cause, 'not-ready')));
    }
  }

  async #follow(request: IncomingMessage): Promise<Subscriber> {
    const { databases, gate } = this.#options;
    const asked = { target: parseTarget(request.url ?? '/'), namespace: namespaceIn(request) };
    const { target, namespace } = namespaceOf(asked);
    const { parameters, error } = parseParameters(target.query);
    if (parameters === undefined) throw new QuorliteError('invalid-request', error);
    if (parameters.query !== null)
      throw new QuorliteError(
        'invalid-request',
        'live queries are not available over WebSocket: use server-sent events',
      );
    const { since, tables, database: named } = parameters;
    const name = named ?? (namespace || MAIN);
    const sender = senderOf(request);
    const access = (): ReturnType<Gate['admit']> => gate.admit(sender, false);
    const now = await access();
    checkReadsAll(now, name);
    const { main } = databases;
    const database = name === MAIN ? main : await findDatabase(databases, name, now);
    return new Subscriber({ database, name, since, tables, access });
  }

  async #run(client: WebSocket, subscriber: Subscriber, first: ChangeBatch | null): Promise<void> {
    const { subscribers } = this.#options;
    subscribers.add(subscriber);
    client.on('close', () => {
      subscriber.leave();
    });
    // An error needs no handling, because the WebSocket then closes itself.
    client.on('error', () => {});
    try {
      for (let batch = first; batch !== null; batch = await subscriber.next()) {
        for (const transaction of batch.transactions)
          await send(client, transactionJson(transaction));
        if (batch.transactions.length === 0) client.ping();
      }
      client.close(GOING_AWAY);
    } catch (cause) {
      const { code } = QuorliteError.from(cause, 'not-ready');
      client.close(INTERNAL_ERROR, code);
    } finally {
      subscribers.delete(subscriber);
    }
  }
}

/** Sends a message and resolves once it is written to the socket, which provides backpressure. */
function send(client: WebSocket, text: string): Promise<void> {
  return new Promise((resolve, reject) => {
    client.send(text, (error) => {
      if (error instanceof Error) reject(error);
      else resolve();
    });
  });
}
