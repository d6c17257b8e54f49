import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';

import type { CertificateFiles, Credentials, CredentialStore } from './tls-credentials.ts';
import { certificateProblem, connectionProblem } from './tls-problem.ts';

/** Options of `TlsAcceptor`. */
export interface AcceptorOptions {
  readonly store: CredentialStore;
  /** Whether the client must present a valid certificate. */
  readonly verifyClient: boolean;
  /** The common name required in the client's certificate; null accepts any. */
  readonly verifyCommonName: string | null;
  /** The supported ALPN protocols. An empty list disables ALPN. */
  readonly protocols: readonly string[];
  readonly timeoutMs: number;
}

/** The ALPN protocols of the HTTP server. */
export const HTTP_PROTOCOLS: readonly string[] = ['http/1.1'];

/** The result of a TLS handshake. */
export type Accepted =
  | {
      readonly kind: 'secure';
      readonly socket: TLSSocket;
      /**
       * Why the client's certificate was rejected, or null if it was not. After a rejection, use
       * the socket only to send the error to the client.
       */
      readonly problem: string | null;
    }
  /**
   * The handshake failed and the socket will be closed. `reason` is null if the client
   * disconnected. If `isPlain`, the client does not use TLS and can be sent a plaintext error.
   */
  | { readonly kind: 'failed'; readonly reason: string | null; readonly isPlain: boolean };

/** The result when the client disconnects during the handshake. */
const GONE: Accepted = { kind: 'failed', reason: null, isPlain: false };

type Waiting = (accepted: Accepted) => void;

/**
 * Performs the server side of the TLS handshake on sockets that are already accepted. It uses a
 * non-listening `tls.Server`, because only that API reports whether a client certificate is valid.
 */
export class TlsAcceptor {
  readonly #options: AcceptorOptions;
  readonly #server: Server;
  /**
   * The callbacks of unfinished handshakes, keyed by local address, remote address and remote port.
   * The server's events provide only the TLS socket, and this key matches it to its TCP socket.
   */
  readonly #waiting = new Map<string, Waiting>();
  #credentials: Credentials;

  constructor(options: AcceptorOptions) {
    const { store, verifyClient, protocols, timeoutMs } = options;
    this.#options = options;
    this.#credentials = store.current;
    const { cert, key, ca } = this.#credentials;
    this.#server = createServer({
      cert,
      key,
      ca,
      requestCert: verifyClient,
      // Let the handshake succeed and check the certificate afterwards, in `#onSecure`. That way, a
      // rejected client can be told the reason.
      rejectUnauthorized: false,
      handshakeTimeout: timeoutMs,
      ...(protocols.length === 0 ? undefined : { ALPNProtocols: [...protocols] }),
    });
    this.#server.on('secureConnection', (socket) => this.#onSecure(socket));
    this.#server.on('tlsClientError', (error, socket) => this.#onError(error, socket));
  }

  get files(): CertificateFiles {
    return this.#options.store.files;
  }

  get verifiesClients(): boolean {
    return this.#options.verifyClient;
  }

  /** Starts the handshake and calls `done` once. Destroying `socket` aborts the handshake. */
  accept(socket: Socket, done: (accepted: Accepted) => void): void {
    if (socket.remotePort === undefined) {
      socket.destroy();
      done(GONE);
      return;
    }
    this.#renew();
    const ends = endsOf(socket);
    const settle = (accepted: Accepted): void => {
      if (this.#waiting.get(ends) !== settle) return;
      this.#waiting.delete(ends);
      done(accepted);
      // Node does not close the socket after a handshake timeout.
      if (accepted.kind === 'failed' && !socket.writableEnded) socket.destroy();
    };
    this.#waiting.set(ends, settle);
    // Ignore errors here: the TLS socket reports them too, and 'close' follows.
    socket.on('error', () => undefined);
    socket.once('close', () => {
      settle(GONE);
    });
    this.#server.emit('connection', socket);
  }

  #renew(): void {
    const credentials = this.#options.store.current;
    if (credentials === this.#credentials) return;
    this.#credentials = credentials;
    const { cert, key, ca } = credentials;
    this.#server.setSecureContext({ cert, key, ca });
  }

  #onSecure(socket: TLSSocket): void {
    // An `error` event without a listener would crash the process. Ignoring it is safe, because a
    // `close` event follows.
    socket.on('error', () => undefined);
    const { verifyClient, verifyCommonName } = this.#options;
    const expected = { name: null, commonName: verifyCommonName };
    const problem = verifyClient ? certificateProblem(socket, expected) : null;
    this.#settle(socket, { kind: 'secure', socket, problem });
  }

  #onError(error: Error, socket: TLSSocket): void {
    const code = 'code' in error ? String(error.code) : '';
    const isPlain = code === 'ERR_SSL_HTTP_REQUEST' || code === 'ERR_SSL_WRONG_VERSION_NUMBER';
    const reason = connectionProblem(error);
    this.#settle(socket, code === 'ECONNRESET' ? GONE : { kind: 'failed', reason, isPlain });
  }

  #settle(socket: TLSSocket, accepted: Accepted): void {
    this.#waiting.get(endsOf(socket))?.(accepted);
  }
}

function endsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
