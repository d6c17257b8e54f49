// The options of `open` use these types, so their file imports nothing from an internal layer.

import type { ServerTlsSettings } from '../base/net/tls-settings.ts';
import type { Address } from '../base/pure/ids.ts';
import type { WriteQueueOptions } from '../sqlite/request/write-queue-options.ts';

/** Settings of the HTTP server that clients connect to. */
export interface HttpSettings {
  /** The address to listen on for clients. */
  readonly listen: Address;
  /** The address advertised to clients and other nodes; null for the bound address. */
  readonly advertise: Address | null;
  /** Names to accept in the `Host` header, besides the hosts in `listen` and `advertise`. */
  readonly allowHosts: readonly string[];
  /** The allowed CORS origin; `*` allows all origins, null allows none. */
  readonly allowOrigin: string | null;
  /** Maximum size of a request body. */
  readonly bodyBytesMax: number;
  /** Allows listening on a non-loopback address without authentication. */
  readonly allowAnonymous: boolean;
  /** How queued writes are batched: `{ capacity, batchSize, timeoutMs, transaction }`. */
  readonly writeQueue: WriteQueueOptions;
  /** TLS settings; null for no encryption. */
  readonly tls: ServerTlsSettings | null;
}

/** Settings of the gRPC server that clients connect to. */
export type GrpcSettings = Omit<HttpSettings, 'allowOrigin' | 'writeQueue'>;
