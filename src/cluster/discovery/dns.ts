import { parseAddress } from '../../base/pure/address.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Environment, Fields } from '../../base/pure/fields.ts';
import type { Address } from '../../base/pure/ids.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { withTimeout } from '../../base/system/waiting.ts';
import { Contact } from './contact.ts';
import type { Discovery, Found } from './discovery.ts';
import { addressesOf, addressesOfServices } from './look-up.ts';

/** The DNS lookup timeout. It allows the system resolver to try two servers for 5 s each. */
const LOOKUP_TIMEOUT_MS = 10_000;

/** An environment variable that overrides the DNS result, as used in rqlite's tests. */
const HOSTS_VARIABLE = 'RQLITE_DISCO_DNS_HOSTS';

/** A DNS name whose records list the nodes. */
export interface DnsSource {
  readonly mode: 'dns' | 'dns-srv';
  /** The peer address of this node. */
  readonly self: Address;
  /** Details shown in `/status`. */
  readonly about: Readonly<Record<string, string | number>>;
  readonly look: () => Promise<readonly Address[]>;
}

interface Settings {
  /** The default DNS name, used if the configuration has none. */
  readonly key: string;
  readonly self: Address;
  readonly environment: Environment;
}

/**
 * Returns a `Discovery` that finds the nodes by resolving one host name to all their IP addresses.
 * The nodes must all use the same port.
 */
export function hostsIn(fields: Fields, { key, self, environment }: Settings): Discovery {
  const host = fields.text('name', key);
  const port = fields.port('port', parseAddress(self)?.port ?? 0);
  const hosts = hostsOf(environment[HOSTS_VARIABLE] ?? '');
  const look = () => (hosts === null ? addressesOf({ host, port }) : Promise.resolve(hosts));
  return new DnsDiscovery({ mode: 'dns', self, about: { name: host, port }, look });
}

/**
 * Returns a `Discovery` that finds the nodes in the DNS SRV records of `_<service>._tcp.<name>`.
 */
export function servicesIn(fields: Fields, { key, self }: Settings): Discovery {
  const name = fields.text('name', key);
  const service = fields.text('service', key);
  const fullName = `_${service}._tcp.${name}`;
  const about = { name, service, dns_name: fullName };
  const look = () => addressesOfServices(fullName);
  return new DnsDiscovery({ mode: 'dns-srv', self, about, look });
}

/** Parses the comma-separated addresses in `RQLITE_DISCO_DNS_HOSTS`; null if it is empty. */
function hostsOf(variable: string): readonly Address[] | null {
  if (variable === '') return null;
  const hosts = variable.split(',').map((host) => host.trim());
  const wrong = hosts.find((host) => parseAddress(host) === null);
  if (wrong === undefined) return hosts;
  const text = `Cannot use ${HOSTS_VARIABLE}=${variable}: ${wrong} is not of the form host:port`;
  throw new QuorliteError('configuration', text);
}

/**
 * Finds nodes through DNS. A new lookup never starts while an earlier one is still running, even if
 * the earlier caller has timed out. Each lookup occupies a thread of Node's small thread pool, so
 * several stuck lookups could block file I/O, which uses the same pool.
 */
export class DnsDiscovery implements Discovery {
  readonly mode: DnsSource['mode'];
  readonly #source: DnsSource;
  readonly #contact = new Contact();
  #running: Promise<Found> | null = null;
  #addresses: readonly Address[] = [];

  constructor(source: DnsSource) {
    this.mode = source.mode;
    this.#source = source;
  }

  async find(signal: AbortSignal): Promise<Found> {
    const { about } = this.#source;
    const task = `look up ${about['dns_name'] ?? about['name']}`;
    const limit = { clock: SYSTEM_CLOCK, timeoutMs: LOOKUP_TIMEOUT_MS, signal };
    const found = await this.#contact.make(
      task,
      () => withTimeout(limit, () => this.#lookOnce()),
      signal,
    );
    this.#addresses = found.addresses;
    return found;
  }

  claim(): Promise<boolean> {
    return Promise.resolve(false);
  }

  report(): Promise<void> {
    return Promise.resolve();
  }

  status(): Readonly<Record<string, unknown>> {
    const { mode, about } = this.#source;
    return { mode, ...about, ...this.#contact.status, last_addresses: this.#addresses };
  }

  #lookOnce(): Promise<Found> {
    this.#running ??= this.#look().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  async #look(): Promise<Found> {
    const { self, look } = this.#source;
    const addresses = [...new Set(await look())].sort();
    const own = parseAddress(self);
    const isFound = (address: Address): boolean => addresses.includes(address);
    const hasSelf = isFound(self) || (own !== null && (await addressesOf(own)).some(isFound));
    return { addresses, hasSelf };
  }
}
