/**
 * Keeps a connection authenticated while the cluster secret changes. Each side's pings prove the
 * secrets that it has besides that of the handshake. So removing a secret closes the connections of
 * peers that know no other, and interrupts no request between the rest.
 */

import type { ClusterSecrets } from '../../base/net/cluster-secrets.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { encodePing, pingProves, type Side, type Transcript } from './handshake.ts';

/** For how many ping intervals a peer may lack a current secret. Its file may change later. */
const UNPROVED_INTERVALS_MAX = 10;

/** How a connection was authenticated. */
export interface Authentication {
  readonly side: Side;
  readonly transcript: Transcript;
  readonly secret: string | null;
}

/** The proofs on one open connection. */
export class SecretRenewal {
  /** The payload of the peer's last ping. */
  received: Uint8Array = NO_BYTES;
  readonly #secrets: ClusterSecrets;
  readonly #handshake: Authentication;
  #unprovedIntervals = 0;

  constructor(secrets: ClusterSecrets, handshake: Authentication) {
    this.#secrets = secrets;
    this.#handshake = handshake;
  }

  /** Returns the next ping frame. */
  ping(): Uint8Array {
    const { side, transcript, secret } = this.#handshake;
    const others = this.#secrets.current.filter((one) => one !== secret);
    return encodePing(others, side, transcript);
  }

  /** Whether the peer has lacked a current secret for too long. Call it once per ping interval. */
  checkRevoked(): boolean {
    const { side, transcript, secret } = this.#handshake;
    const theirs = side === 'dialler' ? 'acceptor' : 'dialler';
    const isProved = this.#secrets.current.some(
      (one) => one === secret || pingProves(this.received, one, theirs, transcript),
    );
    this.#unprovedIntervals = isProved ? 0 : this.#unprovedIntervals + 1;
    return this.#unprovedIntervals >= UNPROVED_INTERVALS_MAX;
  }
}
