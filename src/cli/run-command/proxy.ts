// Gives the node of `quorlite run` its proxy.

import type { ApplicationProxy, ProxySettings } from '../../application/proxy/proxy.ts';
import { findOwnTarget, localClientsNote, routesOf } from '../../application/proxy/routes.ts';
import {
  connectToTarget,
  listenForProxy,
  listenOnRoutes,
  proxyLimits,
} from '../../application/proxy/sockets.ts';
import { isLoopback } from '../../base/pure/address.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { listenAddressesOf, type NodeSettings } from '../../node/node-settings.ts';
import { parseTarget } from '../../process/target-address.ts';
import type { Owner } from '../../volume/fuse/messages.ts';
import type { RunOptions } from './options.ts';
import { flagWithoutProxy } from './proxy-options.ts';
import { refusal } from './supervised.ts';

/** Which programs may be behind a target. */
export interface TargetGuard {
  /** Rejects if the program that has accepted a connection may get no client. */
  readonly checkTarget: () => Promise<void>;
  /** The user of `--run-as`, who must own a Unix socket. */
  readonly user: Owner | null;
}

/**
 * Adds the proxy to a node's settings.
 *
 * @throws {QuorliteError} `configuration`; `address`
 */
export async function withProxy(
  options: RunOptions,
  node: NodeSettings,
  { checkTarget, user }: TargetGuard,
): Promise<NodeSettings> {
  // Report a port that is taken now, and not when the node has joined its cluster.
  await rehearseProxy(options, node);
  if (options.proxy.length === 0) return node;
  const note = localClientsNote(routesOf(options), options);
  if (note !== null) node.logger.info?.(note);
  const proxy: ProxySettings = {
    targets: options.proxy.map(({ target }) => target),
    async connect(request) {
      const endpoint = await connectToTarget(request, options.proxyProtocol, user);
      await checkTarget().catch((error: unknown) => {
        endpoint.reset();
        throw error;
      });
      return endpoint;
    },
    waitMs: options.proxyWait,
    ...proxyLimits(),
  };
  return { ...node, proxy };
}

/** Checks the options, and listens for a moment. @throws {QuorliteError} as `withProxy` does */
export async function rehearseProxy(options: RunOptions, node: NodeSettings): Promise<void> {
  check(options, node);
  const stop = await listenOnRoutes(routesOf(options), (client) => client.reset(), node.logger);
  await stop();
}

/** Takes clients until `signal` is aborted. Disposing of the result ends their connections. */
export async function openProxy(
  proxy: ApplicationProxy,
  options: RunOptions,
  { signal, logger }: { readonly signal: AbortSignal; readonly logger: Logger },
): Promise<AsyncDisposable> {
  const stop = await listenForProxy(proxy, routesOf(options), logger);
  signal.addEventListener('abort', () => void stop());
  return {
    [Symbol.asyncDispose]: async () => {
      await stop();
      await proxy.close();
    },
  };
}

function check(options: RunOptions, node: NodeSettings): void {
  const { proxy, proxyNoHold, gate, volume } = options;
  if (gate && volume.length === 0)
    throw refusal('--gate works only with --volume. With the drivers, each commit waits');
  if (gate && proxyNoHold)
    throw refusal('with --gate and --proxy-no-hold, nothing waits for a majority. Remove one');
  const problem =
    flagWithoutProxy(options) ?? findOwnTarget(routesOf(options), listenAddressesOf(node));
  if (problem !== null) throw refusal(problem);
  for (const { target } of proxy) {
    if (gate && 'host' in parseTarget(target) && !isLoopback(target))
      node.logger.warn?.('The gate does not protect clients that reach the target directly', {
        target,
      });
  }
}
