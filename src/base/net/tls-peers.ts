import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';

import type { HostPort } from '../pure/address.ts';
import type { Logger } from '../pure/logger.ts';
import { TlsAcceptor } from './tls-acceptor.ts';
import { CredentialStore } from './tls-credentials.ts';
import { certificateProblem } from './tls-problem.ts';
import type { PeerTlsSettings } from './tls-settings.ts';

/** TLS between nodes. A node uses the same certificate for incoming and outgoing connections. */
export class PeerTls {
  readonly #settings: PeerTlsSettings;
  readonly #store: CredentialStore;

  /** @throws {QuorliteError} `configuration` if a certificate or key file cannot be loaded */
  constructor(settings: PeerTlsSettings, logger: Logger) {
    this.#settings = settings;
    this.#store = new CredentialStore(settings, logger);
  }

  get store(): CredentialStore {
    return this.#store;
  }

  /** Creates the acceptor for incoming peer connections. `protocols` are the ALPN protocols. */
  acceptor(timeoutMs: number, protocols: readonly string[] = []): TlsAcceptor {
    return new TlsAcceptor({ ...this.#settings, store: this.#store, protocols, timeoutMs });
  }

  /**
   * Opens a TLS connection to a node, without verifying its certificate. After the `secureConnect`
   * event, the caller must verify it with `problem()` before sending any data.
   */
  dial(at: HostPort, protocols: readonly string[] = []): TLSSocket {
    const name = this.#settings.verifyName ?? at.host;
    return connect({
      ...at,
      // SNI must not be an IP address (RFC 6066, section 3).
      ...(isIP(name) === 0 ? { servername: name } : undefined),
      ALPNProtocols: [...protocols],
      secureContext: this.#store.current.context,
      // Disable Node's own certificate checks. The caller verifies the certificate with
      // `problem()`, which gives more specific error messages.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
  }

  /** Verifies the certificate of the node dialled at `at`. Returns an error message or null. */
  problem(socket: TLSSocket, at: HostPort): string | null {
    const { noVerify, verifyName, verifyCommonName } = this.#settings;
    if (noVerify) return null;
    const expected = { name: verifyName ?? at.host, commonName: verifyCommonName };
    return certificateProblem(socket, expected);
  }
}
