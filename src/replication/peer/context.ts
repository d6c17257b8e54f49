import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';

import type { ClusterSecrets } from '../../base/net/cluster-secrets.ts';
import type { PeerTls } from '../../base/net/tls-peers.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Random } from '../../base/pure/prng.ts';
import { type Identity, type Preamble, PROTOCOL_VERSION, encodePreamble } from './handshake.ts';
import type { PeerLimits } from './limits.ts';
import { type Authentication, SecretRenewal } from './renewal.ts';
import { refusalOfPeer } from './same-node.ts';
import type { Channel, Hello } from './transport.ts';
import type { Tunnel } from './tunnel.ts';

/** Decides on an incoming connection before any of its bytes count. */
export interface PeerScreen {
  isNeeded(): boolean;
  admits(socket: Socket): Promise<boolean>;
}

/** Settings and services shared by all peer connections of a node. */
export interface PeerContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly limits: PeerLimits;
  /** The secrets shared by the nodes of a cluster; null if none is required. */
  readonly secrets: ClusterSecrets | null;
  readonly screen?: PeerScreen | undefined;
  /** The TLS layer; null if connections are not encrypted. */
  readonly tls: PeerTls | null;
  /** The protocol that wraps the frames (WebSocket or gRPC); null for plain TCP or TLS. */
  readonly tunnel: Tunnel | null;
  /** A random id that changes each time this node starts. */
  readonly session: string;
  /** Returns the current id, addresses and role that this node sends in a handshake. */
  hello(): Hello;
  /** Returns null to accept a peer, or the reason for rejecting it. */
  admit(peer: Hello): string | null;
}

/** Returns the identity that this node sends in a handshake. */
export function ownIdentity(context: PeerContext): Identity {
  return { hello: context.hello(), session: context.session };
}

/**
 * Creates the preamble that starts a connection. The nonce comes from node:crypto rather than
 * `context.random`, because authentication requires it to be unpredictable.
 */
export function makePreamble(context: PeerContext, channel: Channel): Uint8Array {
  return encodePreamble({
    version: PROTOCOL_VERSION,
    channel,
    secret: context.secrets !== null,
    nonce: randomBytes(16),
  });
}

/** Returns what keeps a connection authenticated after its handshake; null without a secret. */
export function renewalOf(
  { secrets }: PeerContext,
  handshake: Authentication,
): SecretRenewal | null {
  return secrets && new SecretRenewal(secrets, handshake);
}

/** Returns why the peer's preamble is incompatible with this node, or null if it is compatible. */
export function preambleProblem(context: PeerContext, preamble: Preamble): string | null {
  if (preamble.version !== PROTOCOL_VERSION) {
    return `the peer uses protocol version ${preamble.version}, this node uses ${PROTOCOL_VERSION}`;
  }
  if (preamble.secret === (context.secrets !== null)) return null;
  return preamble.secret
    ? 'the peer has a cluster secret and this node has none'
    : 'the peer has no cluster secret and this node requires one';
}

/** Returns why a peer with this identity must be rejected, or null to accept it. */
export function identityProblem(context: PeerContext, { hello }: Identity): string | null {
  return refusalOfPeer(context.hello(), hello, (peer) => context.admit(peer));
}
