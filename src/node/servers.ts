import { HTTP_PROTOCOLS, TlsAcceptor } from '../base/net/tls-acceptor.ts';
import { CredentialStore } from '../base/net/tls-credentials.ts';
import { clientUrl, parseAddress, secureClientAddress } from '../base/pure/address.ts';
import type { Address, NodeId } from '../base/pure/ids.ts';
import type { Logger } from '../base/pure/logger.ts';
import { VERSION } from '../base/pure/version.ts';
import type { NodeDatabases } from '../cluster/catalog/databases.ts';
import { DEFAULT_HTTP_LIMITS, HttpServer, type HttpServerOptions } from '../server/server.ts';
import { connectionsPossible } from './open-files.ts';
import type { GrpcSettings, HttpSettings } from './server-settings.ts';

/** The running servers that a node's clients connect to. HTTP and gRPC are both optional. */
export interface Servers {
  /** The URL of the HTTP server; null if it is off. */
  readonly httpUrl: string | null;
  /** The advertised HTTP address. Empty if the HTTP server is off. */
  readonly clientAddress: Address;
  /** The advertised gRPC address. Empty if the gRPC server is off. */
  readonly grpcAddress: Address;
  /** Rejects new requests, and waits at most `graceMs` for running requests to finish. */
  stop(graceMs: number): Promise<void>;
}

type Parts = Pick<
  HttpServerOptions,
  'users' | 'logger' | 'sections' | 'backupCounts' | 'writeMetrics' | 'readiness'
> & {
  readonly databases: NodeDatabases;
};

/**
 * Starts the configured HTTP and gRPC servers. `addressOf` returns another node's gRPC address.
 *
 * @throws {QuorliteError} `address` or `configuration`. No server is left running after an error.
 */
export async function startServers(
  { http, grpc }: { readonly http: HttpSettings | null; readonly grpc?: GrpcSettings | undefined },
  parts: Parts,
  addressOf: (id: NodeId) => Promise<Address>,
): Promise<Servers> {
  // If both HTTP and gRPC are enabled, each gets half of the available file descriptors.
  const connectionsMax = Math.ceil(connectionsPossible() / (http && grpc ? 2 : 1));
  const { logger } = parts;
  const common = { logger, connectionsMax };
  let grpcAddress = '';
  const server =
    http &&
    new HttpServer({
      ...parts,
      ...optionsOf(http, HTTP_PROTOCOLS, common),
      sections: () => ({ ...parts.sections(), ...(grpc && { grpc: { addr: grpcAddress } }) }),
      directory: parts.databases.users,
      version: VERSION,
      allowOrigin: http.allowOrigin,
      writeQueue: http.writeQueue,
    });
  const running: Pick<Servers, 'stop'>[] = server === null ? [] : [server];
  const stop = async (graceMs: number): Promise<void> => {
    await Promise.all(running.map((each) => each.stop(graceMs)));
  };
  if (http !== null) await server?.listen(http.listen);
  if (grpc !== undefined) {
    try {
      const { startGrpcServer } = await import('../server/grpc/server.ts');
      const inFlight = server?.inFlight ?? null;
      const options = { ...parts, ...optionsOf(grpc, ['h2'], common), inFlight, addressOf };
      const listener = await startGrpcServer(grpc.listen, options);
      running.push(listener);
      grpcAddress = grpc.advertise ?? listener.address;
      logger.info?.('Serving gRPC', { address: listener.address });
    } catch (error) {
      await stop(0);
      throw error;
    }
  }
  const withScheme = (address: Address): Address =>
    (http?.tls ?? null) === null ? address : secureClientAddress(address);
  const httpUrl = server === null ? null : clientUrl(withScheme(server.address));
  const clientAddress = server === null ? '' : withScheme(http?.advertise ?? server.address);
  return { httpUrl, clientAddress, grpcAddress, stop };
}

function optionsOf(
  { listen, advertise, allowHosts, bodyBytesMax, tls }: GrpcSettings,
  protocols: readonly string[],
  { logger, connectionsMax }: { readonly logger: Logger; readonly connectionsMax: number },
): Pick<HttpServerOptions, 'hosts' | 'tls' | 'limits'> {
  const own = [listen, advertise ?? listen].map((address) => parseAddress(address)?.host ?? '');
  const timeoutMs = DEFAULT_HTTP_LIMITS.headersTimeoutMs;
  return {
    hosts: own.concat(allowHosts),
    tls:
      tls &&
      new TlsAcceptor({ ...tls, store: new CredentialStore(tls, logger), protocols, timeoutMs }),
    limits: {
      ...DEFAULT_HTTP_LIMITS,
      bodyBytesMax,
      connectionsMax: Math.min(DEFAULT_HTTP_LIMITS.connectionsMax, connectionsMax),
      bodyBytesTotalMax: Math.max(DEFAULT_HTTP_LIMITS.bodyBytesTotalMax, bodyBytesMax),
    },
  };
}
