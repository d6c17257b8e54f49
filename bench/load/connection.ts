import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { type Answer, AnswerReader } from './answer.ts';

/** The address of a server. */
export interface Target {
  readonly host: string;
  readonly port: number;
  /** The CA certificate in PEM format. Omitted if the server does not use TLS. */
  readonly ca?: string;
}

/** Callbacks that a connection invokes. */
export interface ConnectionEvents {
  /** Receives the response to the last request. The body is valid only during the call. */
  readonly onAnswer: (answer: Answer) => void;
  /** Called when the connection fails or the response is not valid HTTP. */
  readonly onFailure: (error: Error) => void;
}

/**
 * The receive buffer of all connections. Sharing it is safe because each read is processed before
 * the next starts. Separate buffers for 64 connections would evict each other from the CPU cache.
 */
const READ_BUFFER = Buffer.allocUnsafeSlow(256 * 1024);

/** A keep-alive HTTP connection on a raw socket, without the overhead of `http.Agent`. */
export class Connection {
  readonly #socket: Socket;
  readonly #reader = new AnswerReader();
  readonly #events: ConnectionEvents;
  #closed = false;

  constructor(socket: Socket, events: ConnectionEvents) {
    this.#socket = socket;
    this.#events = events;
  }

  /** Connects to `target`. @throws if the connection fails */
  static async open(target: Target, events: ConnectionEvents): Promise<Connection> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const options = {
      ...target,
      noDelay: true,
      onread: {
        buffer: READ_BUFFER,
        callback: (length: number) => {
          connection.#onBytes(length);
          return true;
        },
      },
    };
    const isSecure = target.ca !== undefined;
    const socket = isSecure ? connectTls(options) : connect(options);
    socket.setNoDelay(true);
    const connection = new Connection(socket, events);
    socket.once(isSecure ? 'secureConnect' : 'connect', resolve);
    socket.on('error', (error: Error) => {
      reject(error);
      connection.#fail(error);
    });
    socket.on('close', () => connection.#fail(new Error('The server closed the connection')));
    await promise;
    return connection;
  }

  /** Sends one request. The caller must wait for the response before sending the next. */
  send(request: Buffer): void {
    this.#socket.write(request);
  }

  /** Closes the connection. No callbacks are invoked afterwards. */
  close(): void {
    this.#closed = true;
    this.#socket.destroy();
  }

  #onBytes(length: number): void {
    let answer: Answer | null;
    try {
      answer = this.#reader.push(READ_BUFFER.subarray(0, length));
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    if (answer !== null) this.#events.onAnswer(answer);
  }

  #fail(error: Error): void {
    if (this.#closed) return;
    this.close();
    this.#events.onFailure(error);
  }
}
