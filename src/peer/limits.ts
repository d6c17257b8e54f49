/** Size limits and timeouts of the connections between nodes. */
export interface PeerLimits {
  /** Maximum size of a frame, excluding its header. */
  readonly frameBytesMax: number;
  /** Maximum bytes queued for one control socket. */
  readonly controlBytesMax: number;
  /** Maximum bytes queued for one bulk socket. */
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
  /** Initial delay before reconnecting after a rejection, which usually needs an operator. */
  readonly refusedBackoffMsMin: number;
  readonly refusedBackoffMsMax: number;
  /** Maximum concurrent incoming handshakes. At the limit, the oldest one is closed. */
  readonly handshakesMax: number;
}

/**
 * The default limits.
 * - `frameBytesMax` must slightly exceed the largest allowed command, which is sent in one frame.
 * - `bulkBytesMax` is one frame of maximum size, which an empty queue accepts in any case.
 * - `controlBytesMax` holds hundreds of calls, because control frames are below 17 KiB.
 * - `silenceMsMax` is five pings, longer than any garbage collection or event loop pause. Elections
 *   do not depend on it.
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
