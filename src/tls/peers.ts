import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';

import type { HostPort } from '../base/address.ts';
import type { Logger } from '../base/logger.ts';
import { TlsAcceptor } from './acceptor.ts';
import { CredentialStore } from './credentials.ts';
import { certificateProblem } from './problem.ts';
import type { PeerTlsSettings } from './settings.ts';

/** TLS between nodes: each shows its certificate, whoever dialled. */
export class PeerTls {
  readonly #settings: PeerTlsSettings;
  readonly #store: CredentialStore;

  /** @throws {QuorliteError} `configuration` when the files cannot be used */
  constructor(settings: PeerTlsSettings, logger: Logger) {
    this.#settings = settings;
    this.#store = new CredentialStore(settings, logger);
  }

  /** For nodes that dial this one. `protocols` are for ALPN. */
  acceptor(timeoutMs: number, protocols: readonly string[] = []): TlsAcceptor {
    return new TlsAcceptor({ ...this.#settings, store: this.#store, protocols, timeoutMs });
  }

  /** Dials a node. On `secureConnect` ask for the `problem` before anything is sent. */
  dial(at: HostPort, protocols: readonly string[] = []): TLSSocket {
    const name = this.#settings.verifyName ?? at.host;
    return connect({
      ...at,
      // Not allowed for addresses (RFC 6066, section 3).
      ...(isIP(name) === 0 ? { servername: name } : undefined),
      ALPNProtocols: [...protocols],
      secureContext: this.#store.current.context,
      // So that `problem` can say what is wrong with which certificate.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
  }

  /** Why the node that was dialled `at` this address cannot be accepted; null: it can. */
  problem(socket: TLSSocket, at: HostPort): string | null {
    const { noVerify, verifyName, verifyCommonName } = this.#settings;
    if (noVerify) return null;
    const expected = { name: verifyName ?? at.host, commonName: verifyCommonName };
    return certificateProblem(socket, expected);
  }
}
