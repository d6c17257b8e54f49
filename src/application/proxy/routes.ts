/** The addresses of `--proxy`. */

import { isLoopback, isWildcard, parseAddress } from '../../base/pure/address.ts';
import type { Address } from '../../base/pure/ids.ts';

/** One `--proxy LISTEN=TARGET`. */
export interface ProxyRoute {
  readonly listen: Address;
  readonly target: Address;
}

/** A `--proxy`. One with only a port listens on loopback, until `routesOf` gives it its host. */
export interface GivenRoute extends ProxyRoute {
  readonly lacksHost: boolean;
}

/** Returns where a node listens. As under `init`, a port alone is on the host of `--peer`. */
export function routesOf({
  proxy,
  peer,
}: {
  readonly proxy: readonly GivenRoute[];
  readonly peer: Address;
}): ProxyRoute[] {
  const host = peer.slice(0, peer.lastIndexOf(':'));
  return proxy.map(({ listen, target, lacksHost }) => ({
    listen: lacksHost ? host + listen.slice(listen.lastIndexOf(':')) : listen,
    target,
  }));
}

/**
 * Returns what to say at a start if clients of other machines reach the application through
 * loopback or a Unix socket, and without their addresses. Otherwise returns null.
 */
export function localClientsNote(
  routes: readonly ProxyRoute[],
  { proxyProtocol }: { readonly proxyProtocol: boolean },
): string | null {
  const open = routes.filter(
    ({ listen, target }) =>
      !isLoopback(listen) && (isLoopback(target) || target.startsWith('unix:/')),
  );
  if (proxyProtocol || open.length === 0) return null;
  return (
    `The application sees all clients of ${open.map(({ listen }) => listen).join(', ')} as ` +
    'local. Turn off its rules that trust local clients. See: quorlite help proxy.md'
  );
}

/** Whether a connection to `target` may arrive at a listener of the same machine on `listen`. */
export function mayReach(target: Address, listen: Address): boolean {
  if (parseAddress(target)?.port !== parseAddress(listen)?.port) return false;
  if (target === listen) return true;
  const hasName = [target, listen].some((one) => one.startsWith('localhost:'));
  return isLoopback(target) && (isWildcard(listen) || (hasName && isLoopback(listen)));
}

/** Returns the refusal of a target at which the node itself listens, or null. */
export function findOwnTarget(
  routes: readonly ProxyRoute[],
  own: readonly Address[],
): string | null {
  const listeners = [...own, ...routes.map(({ listen }) => listen)];
  // On a loopback address, the node's ports need no login.
  const found = routes.find(({ target }) => listeners.some((listen) => mayReach(target, listen)));
  if (found === undefined) return null;
  return `the target ${found.target} is a port of the node. Give that of the application`;
}
