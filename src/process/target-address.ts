/** Where an application listens: at a TCP port, or at a Unix socket. */

import { type HostPort, parseAddress } from '../base/pure/address.ts';
import { must } from '../base/pure/assert.ts';

/** A target of the proxy or of the health check. */
export type TargetAddress = HostPort | { readonly path: string };

/** Parses `host:port` or `unix:/path`, which the options have checked. */
export function parseTarget(target: string): TargetAddress {
  if (target.startsWith('unix:/')) return { path: target.slice('unix:'.length) };
  return must(parseAddress(target), () => `Malformed address ${target}`);
}

/** Returns `port 80` or `socket /path`. */
export function placeOfTarget(address: TargetAddress): string {
  return 'path' in address ? `socket ${address.path}` : `port ${address.port}`;
}
