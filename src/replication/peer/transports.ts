import { QuorliteError } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';
import { checkPackageFiles, loadOptional } from '../../base/system/package-files.ts';
import { type TcpOptions, TcpTransport } from './tcp.ts';
import { TRANSPORT_NAMES, type TransportName } from './transport-names.ts';
import type { Transport } from './transport.ts';
import type { Tunnel } from './tunnel.ts';

export type { TransportName };

/**
 * Creates a node's transport. After `start()`, the transport may expose the address that it listens
 * on as `address`.
 */
export type TransportFactory = (options: TcpOptions) => Transport & { readonly address?: Address };

/**
 * Loads a built-in transport. The WebSocket and gRPC packages are imported only when needed.
 *
 * @throws {QuorliteError} `configuration` when the name is unknown
 *
 * @example
 * const make = await loadTransport('websocket');
 * const db = await open({ directory, listen, transport: (options) => make(options) });
 */
export async function loadTransport(
  name: TransportName,
): Promise<(options: TcpOptions) => TcpTransport> {
  if (!TRANSPORT_NAMES.includes(name)) {
    const text = `Cannot use the transport ${name}: choose one of ${TRANSPORT_NAMES.join(', ')}`;
    throw new QuorliteError('configuration', text);
  }
  if (name === 'tcp') return (options) => new TcpTransport(options);
  const tunnel = await loadTunnel(name);
  return (options) => new TcpTransport({ ...options, tunnel });
}

/** Loads the tunnel of a built-in transport. */
export async function loadTunnel(name: 'grpc' | 'websocket'): Promise<Tunnel> {
  if (name === 'grpc') {
    checkPackageFiles('use the transport grpc');
    return (await loadOptional('use the transport grpc', import('./grpc.ts'))).GRPC_TUNNEL;
  }
  try {
    return (await import('./websocket.ts')).WEBSOCKET_TUNNEL;
  } catch (error) {
    // This transport needs no files, but `ws` cannot load in an ESM bundle that lacks `require`.
    checkPackageFiles('use the transport websocket');
    throw error;
  }
}
