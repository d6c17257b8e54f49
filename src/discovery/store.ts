import { parseAddress } from '../base/address.ts';
import { QuorliteError } from '../base/errors.ts';
import type { Address } from '../base/ids.ts';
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

/** The stored value: rqlite's fields, plus the incarnation of the node's data directory. */
interface Leader {
  readonly id: string;
  readonly api_addr: string;
  readonly addr: Address;
  readonly incarnation: string;
}

/**
 * Discovery through a key that holds the last leader. The node that creates the key creates the
 * cluster. Only an operator ever removes the key, which prevents a second cluster.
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
      `Cannot create or join a cluster: the last leader in ${this.#name} is this node (${id}, ` +
        `${addr}), which has since lost its data. If other nodes are running, one of ` +
        'them will become leader and update the key; if the cluster is gone, remove the key',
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
    return `the key ${this.#store.key} of ${this.mode}`;
  }

  #use<T>(verb: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return this.#contact.make(`${verb} ${this.#name}`, work, signal);
  }
}

function encode({ id, incarnation, peerAddress, clientUrl }: DiscoveredNode): string {
  const leader: Leader = { id, api_addr: clientUrl, addr: peerAddress, incarnation };
  return JSON.stringify(leader);
}

/** Parses a stored value. rqlite omits empty fields and writes no incarnation. */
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
  throw new Error('its value names no leader; remove it, or use another key');
}
