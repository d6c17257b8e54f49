import { extendedMs } from '../../base/pure/silence.ts';

/** Size limits and timeouts of the connections between nodes. */
export interface PeerLimits {
  /** Maximum size of a frame, excluding its header. */
  readonly frameBytesMax: number;
  /** Maximum bytes queued for one control socket, which carries small messages to a peer. */
  readonly controlBytesMax: number;
  /** Maximum bytes queued for one bulk socket, which carries log entries and large messages. */
  readonly bulkBytesMax: number;
  /** Time allowed for a new connection to complete its handshake. */
  readonly handshakeTimeoutMs: number;
  readonly connectTimeoutMs: number;
  /** Interval between keepalive pings. */
  readonly pingIntervalMs: number;
  /** A connection that receives no data for this long is closed. */
  readonly silenceMsMax: number;
  /** Initial delay before reconnecting. It doubles after each failure. */
  readonly backoffMsMin: number;
  readonly backoffMsMax: number;
  /**
   * Initial delay before reconnecting after a rejected handshake. It is long, because the cause is
   * usually a configuration error that an operator must fix.
   */
  readonly refusedBackoffMsMin: number;
  readonly refusedBackoffMsMax: number;
  /** Maximum concurrent incoming handshakes. At the limit, the oldest one is closed. */
  readonly handshakesMax: number;
}

/**
 * The default limits.
 * - `frameBytesMax` must slightly exceed the largest allowed command, which is sent in one frame.
 * - `bulkBytesMax` equals `frameBytesMax`, because a send queue must hold the largest frame anyway.
 * - `controlBytesMax` leaves room for hundreds of control messages, each smaller than 17 KiB.
 * - `silenceMsMax` is five ping intervals, so that a garbage collection pause does not close a
 *   connection. It does not delay leader elections, which have their own timeout.
 */
export const DEFAULT_LIMITS: PeerLimits = {
  frameBytesMax: 64 * 1024 * 1024,
  controlBytesMax: 8 * 1024 * 1024,
  bulkBytesMax: 64 * 1024 * 1024,
  handshakeTimeoutMs: 2000,
  connectTimeoutMs: 2000,
  pingIntervalMs: 1000,
  silenceMsMax: 5000,
  backoffMsMin: 20,
  backoffMsMax: 1000,
  refusedBackoffMsMin: 1000,
  refusedBackoffMsMax: 5000,
  handshakesMax: 128,
};

/** Returns the limits with which a connection outlasts each pause that its node may make. */
export function limitsFor(timing: { readonly electionTimeoutMs: number }): Partial<PeerLimits> {
  return {
    handshakeTimeoutMs: extendedMs(DEFAULT_LIMITS.handshakeTimeoutMs, timing),
    connectTimeoutMs: extendedMs(DEFAULT_LIMITS.connectTimeoutMs, timing),
    silenceMsMax: extendedMs(DEFAULT_LIMITS.silenceMsMax, timing),
  };
}
