import { memoryShare } from '../../base/system/memory.ts';

/** Resource limits of the HTTP server. Exceeding one causes an error response or a disconnect. */
export interface HttpLimits {
  /** Maximum size of one request body. */
  readonly bodyBytesMax: number;
  /**
   * Maximum total size of all request bodies that are being received or parsed. The first 64 KiB of
   * each body do not count toward this limit.
   */
  readonly bodyBytesTotalMax: number;
  /** Maximum open connections. At the limit, a new one replaces the one idle for longest. */
  readonly connectionsMax: number;
  /** Maximum number of SQL requests that the databases process concurrently. */
  readonly inFlightMax: number;
  /** Maximum total size of buffered large responses. Above it, slow clients are disconnected. */
  readonly unreadBytesMax: number;
  /** Maximum number of pipelined requests per connection. */
  readonly pipelinedMax: number;
  /** Maximum size of the request line and headers, including the SQL of `GET /db/query?q=…`. */
  readonly headerBytesMax: number;
  /** Time limit from the first byte of a request to the end of its headers. */
  readonly headersTimeoutMs: number;
  /** Time limit from the first byte of a request to the end of its body. */
  readonly requestTimeoutMs: number;
  /** How long a connection may be idle between requests. */
  readonly keepAliveTimeoutMs: number;
}

/**
 * The minimum transfer rate expected of a client, in bytes per millisecond. If the server runs out
 * of buffer memory for requests or responses, it disconnects clients that are slower.
 */
export const CLIENT_RATE_MIN = 1_024;

/** The default limits of the HTTP server. Some follow the memory budget. */
export const DEFAULT_HTTP_LIMITS: HttpLimits = {
  get bodyBytesMax() {
    return memoryShare('body');
  },
  get bodyBytesTotalMax() {
    return memoryShare('bodies');
  },
  get unreadBytesMax() {
    return memoryShare('unread');
  },
  get connectionsMax() {
    return memoryShare('connections');
  },
  // This limits how long a request waits behind others. At 40,000 writes per second, 4,096 requests
  // take about 0.1 s.
  inFlightMax: 4_096,
  pipelinedMax: 256,
  headerBytesMax: 64 * 1024,
  headersTimeoutMs: 20_000,
  // A large database takes long to upload.
  requestTimeoutMs: 3_600_000,
  // Load balancers usually close idle connections after a minute. Wait longer than that, so that we
  // never close a connection that a load balancer is about to reuse.
  keepAliveTimeoutMs: 75_000,
};
