import type { Address } from './ids.ts';

const HTTPS = 'https://';

/** A parsed network address. An IPv6 host has no brackets. */
export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** Splits `host:port` or `[ipv6]:port` into host and port. Returns null for any other form. */
export function parseAddress(address: Address): HostPort | null {
  const match = /^(?:\[([^\]]+)\]|([^:[\]\s]+)):(\d{1,5})$/.exec(address);
  if (match === null) return null;
  const host = match[1] ?? match[2] ?? '';
  const port = Number(match[3]);
  return port > 65535 ? null : { host, port };
}

/** Formats an address as `host:port` or `[ipv6]:port`. */
export function formatAddress({ host, port }: HostPort): Address {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Returns the URL for a node's client address, which is `host:port` or `https://host:port`. */
export function clientUrl(clientAddress: Address): string {
  return clientAddress.startsWith(HTTPS) ? clientAddress : `http://${clientAddress}`;
}

/** Prefixes `host:port` with `https://`, to indicate that clients must connect over TLS. */
export function secureClientAddress(address: Address): Address {
  return HTTPS + address;
}

/** Returns a client address as `host:port`, without any `https://` prefix. */
export function withoutScheme(clientAddress: Address): Address {
  return clientAddress.startsWith(HTTPS) ? clientAddress.slice(HTTPS.length) : clientAddress;
}

/** Whether an address is a loopback address, reachable only from this machine. */
export function isLoopback(address: Address): boolean {
  const { host } = parseAddress(address) ?? { host: '' };
  return host === 'localhost' || host === '::1' || host.startsWith('127.');
}

/** Whether an address means all interfaces. Other machines cannot connect to such an address. */
export function isWildcard(address: Address): boolean {
  const { host } = parseAddress(address) ?? { host: '' };
  return host === '0.0.0.0' || host === '::';
}
