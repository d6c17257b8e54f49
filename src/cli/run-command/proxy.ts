// Gives the node of `quorlite run` its proxy.

import type { ApplicationProxy, ProxySettings } from '../../application/proxy/proxy.ts';
import { connectToTarget, listenOnRoutes } from '../../application/proxy/sockets.ts';
import { isLoopback } from '../../base/pure/address.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { memoryShare } from '../../base/system/memory.ts';
import { spareDescriptors } from '../../base/system/open-files.ts';
import type { NodeSettings } from '../../node/node-settings.ts';
import { parseTarget } from '../../process/target-address.ts';
import type { Owner } from '../../volume/fuse/messages.ts';
import type { RunOptions } from './options.ts';
import { mayReach, routesOf } from './proxy-options.ts';
import { refusal } from './supervised.ts';

/** More would overwhelm an application that has only just started. */
const WAITING_MAX = 1024;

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
    waitingMax: WAITING_MAX,
    // The proxy has half of the descriptors, and a connection takes two.
    connectionsMax: Math.min(memoryShare('proxied'), Math.ceil(spareDescriptors() / 4)),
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
  const stop = await listenOnRoutes(
    routesOf(options),
    (client, request) => void proxy.accept(client, request),
    logger,
  );
  for (const route of routesOf(options)) logger.info?.('The proxy listens', { ...route });
  signal.addEventListener('abort', () => void stop());
  return {
    [Symbol.asyncDispose]: async () => {
      await stop();
      await proxy.close();
    },
  };
}

function check(options: RunOptions, node: NodeSettings): void {
  const { proxy, proxyProtocol, proxyNoHold, gate, volume } = options;
  if (gate && volume.length === 0)
    throw refusal('--gate works only with --volume. With the drivers, each commit waits');
  if (gate && proxyNoHold)
    throw refusal('with --gate and --proxy-no-hold, nothing waits for a majority. Remove one');
  const flags = { gate, 'proxy-protocol': proxyProtocol, 'proxy-no-hold': proxyNoHold };
  for (const [name, isGiven] of Object.entries(flags))
    if (isGiven && proxy.length === 0) throw refusal(`--${name} needs --proxy LISTEN=TARGET`);
  const own = [node.http?.listen, node.grpc?.listen, node.peerAddress];
  own.push(...routesOf(options).map(({ listen }) => listen));
  for (const { target } of proxy) {
    // On a loopback address, these ports need no login.
    if (own.some((listen) => typeof listen === 'string' && mayReach(target, listen)))
      throw refusal(`the target ${target} is a port of the node. Give that of the application`);
    if (gate && 'host' in parseTarget(target) && !isLoopback(target))
      node.logger.warn?.('The gate does not protect clients that reach the target directly', {
        target,
      });
  }
}
