import { parseAddress } from '../../base/pure/address.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';
import { Contact } from './contact.ts';
import type { DiscoveredNode, Discovery, Found } from './discovery.ts';

/** One key of a key-value store. Methods reject with the store's error. */
export interface Store {
  readonly mode: 'etcd-kv' | 'consul-kv';
  readonly key: string;
  /** Returns the current value, or null if the key does not exist. */
  read(signal: AbortSignal): Promise<string | null>;
  /** Atomically stores `value` if the key does not exist. Returns the key's resulting value. */
  create(value: string, signal: AbortSignal): Promise<string>;
  write(value: string, signal: AbortSignal): Promise<void>;
}

/**
 * The JSON value that describes the leader. It has rqlite's fields, plus `incarnation`, a random id
 * of the node's data directory.
 */
interface Leader {
  readonly id: string;
  readonly api_addr: string;
  readonly addr: Address;
  readonly incarnation: string;
}

/**
 * Finds the cluster through a key in etcd or Consul that holds the most recent leader. Only the
 * node that creates the key may create the cluster. Nodes never remove the key, so they cannot
 * create a second cluster by accident.
 */
export class StoreDiscovery implements Discovery {
  readonly mode: Store['mode'];
  readonly #store: Store;
  readonly #self: Address;
  readonly #contact = new Contact();
  #leader: Leader | null = null;

  /** `self` is the peer address of this node. */
  constructor(store: Store, self: Address) {
    this.mode = store.mode;
    this.#self = self;
    this.#store = store;
  }

  async find(signal: AbortSignal): Promise<Found> {
    await this.#use('read', signal, async () => {
      const value = await this.#store.read(signal);
      this.#leader = value === null ? null : decode(value);
    });
    const addresses = this.#leader === null ? [] : [this.#leader.addr];
    return { addresses, hasSelf: addresses.includes(this.#self) };
  }

  async claim(self: DiscoveredNode, signal: AbortSignal): Promise<boolean> {
    const { id, addr, incarnation } = await this.#use('create', signal, async () => {
      this.#leader = decode(await this.#store.create(encode(self), signal));
      return this.#leader;
    });
    if (id === self.id && incarnation === self.incarnation) return true;
    if (id !== self.id && addr !== self.peerAddress) return false;
    throw new QuorliteError(
      'wrong-incarnation',
      `Cannot create or join a cluster: according to ${this.#name}, ` +
        `this node (${id}, ${addr}) was the last leader, but it has since lost its data. ` +
        'If other nodes are running, wait for their new leader to update the discovery key. ' +
        'If the cluster no longer exists, remove the key',
    );
  }

  async report(leader: DiscoveredNode, signal: AbortSignal): Promise<void> {
    const value = encode(leader);
    await this.#use('write', signal, async () => {
      if ((await this.#store.read(signal)) !== value) await this.#store.write(value, signal);
      this.#leader = decode(value);
    });
  }

  status(): Readonly<Record<string, unknown>> {
    const { mode, key } = this.#store;
    const leader = this.#leader;
    return { mode, key, ...this.#contact.status, ...(leader === null ? {} : { leader }) };
  }

  get #name(): string {
    return `the key ${this.#store.key} in ${this.mode}`;
  }

  #use<T>(verb: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return this.#contact.make(`${verb} ${this.#name}`, work, signal);
  }
}

function encode({ id, incarnation, peerAddress, clientUrl }: DiscoveredNode): string {
  const leader: Leader = { id, api_addr: clientUrl, addr: peerAddress, incarnation };
  return JSON.stringify(leader);
}

/** Parses a stored value. Fields may be missing, because rqlite may have written it. */
function decode(value: string): Leader {
  let fields: Partial<Leader> | null = null;
  try {
    fields = JSON.parse(value) as Partial<Leader> | null;
  } catch {
    // Malformed JSON is rejected below.
  }
  const { id = '', api_addr = '', addr = '', incarnation = '' } = fields ?? {};
  if (typeof addr === 'string' && parseAddress(addr) !== null)
    return { id, api_addr, addr, incarnation };
  throw new Error(
    'the discovery key holds no valid leader address. Remove the key, or use another key',
  );
}
