import { readFileSync } from 'node:fs';

import { QuorliteError } from '../base/errors.ts';
import { type Environment, Fields } from '../base/fields.ts';
import type { Address } from '../base/ids.ts';
import { consulIn } from './consul.ts';
import type { Discovery, DiscoveryMode } from './discovery.ts';
import { hostsIn, servicesIn } from './dns.ts';
import { etcdIn } from './etcd.ts';
import { gossipIn } from './gossip.ts';
import { StoreDiscovery } from './store.ts';

/** What a user says about the discovery of nodes. */
export interface DiscoveryOptions {
  readonly mode: DiscoveryMode;
  /** The name of the cluster in the service; names in the DNS are this too, unless configured. */
  readonly key: string;
  /** A JSON object, or the path of a file with one; null: there is none. */
  readonly config: string | null;
}

/** Where it happens. */
export interface DiscoverySurroundings {
  /** Where other nodes reach this one. Nodes found by DNS have its port unless configured. */
  readonly self: Address;
  readonly environment: Environment;
}

/**
 * The discovery that `options` ask for; nothing is asked yet.
 *
 * @throws {QuorliteError} `configuration`, with the field and what it must be
 */
export function parseDiscovery(
  { mode, key, config }: DiscoveryOptions,
  surroundings: DiscoverySurroundings,
): Discovery {
  if (key.split('/').some((part) => /^\.{0,2}$/.test(part))) {
    const reason = 'it must be like quorlite or shop/quorlite';
    throw new QuorliteError('configuration', `Cannot use the key ${key} for discovery: ${reason}`);
  }
  const fields = readFields(config ?? '{}', surroundings.environment);
  const discovery = discoveryIn(fields, { mode, key, ...surroundings });
  fields.finish();
  return discovery;
}

function readFields(config: string, environment: Environment): Fields {
  if (config.trimStart().startsWith('{'))
    return Fields.parse(() => config, 'the configuration of discovery', environment);
  return Fields.parse(() => readFileSync(config, 'utf8'), config, environment);
}

function discoveryIn(
  fields: Fields,
  settings: DiscoverySurroundings & Pick<DiscoveryOptions, 'mode' | 'key'>,
): Discovery {
  const { mode, key, self, environment } = settings;
  switch (mode) {
    case 'dns':
      return hostsIn(fields, settings);
    case 'dns-srv':
      return servicesIn(fields, settings);
    case 'gossip':
      return gossipIn(fields, settings);
    case 'etcd-kv':
      return new StoreDiscovery(etcdIn(fields, key), self);
    case 'consul-kv':
      return new StoreDiscovery(consulIn(fields, key, environment), self);
  }
}
