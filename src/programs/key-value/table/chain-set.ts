// Distributes keys over several replication chains. At any time, at most one chain accepts requests
// for a given key.
//
// A chain is added in three steps. First, each existing chain stores the new number of chains, and
// from then on rejects clients that assume the old number. Second, the keys that now belong to the
// new chain are copied to it. Third, the new chain starts to accept requests. It is safe to repeat
// these steps, even from several clients at once.

import type { ChainPolicy } from '../../../base/pure/chain-policy.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { rank } from '../../../base/pure/rendezvous.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { retry } from '../../../base/system/waiting.ts';
import { partsOf, type Quorlite } from '../../../sdk/api/quorlite.ts';
import { type Consistency, KeyValue, type Objects, pagesOf } from '../key-value.ts';
import { type Committed, type Failure, type Item, keysOf, type Sets } from '../operations.ts';
import { ChainTable } from './chain-table.ts';

/**
 * Maximum number of chains. Every chain stays in memory, and routing a key takes one hash
 * computation per chain.
 */
const CHAINS_MAX = 64;
const RETRY_MS = 50;

/** The options of `openKeyValue`. */
export interface KeyValueOptions {
  /**
   * The desired number of chains. Missing chains are created. If omitted, the key-value service
   * must already exist.
   */
  readonly chains?: number;
  /**
   * The settings of newly created chains, such as the number of nodes per chain. The default is the
   * settings of chain 0, if that chain already exists.
   */
  readonly chain?: Partial<ChainPolicy>;
}

/**
 * Opens the key-value service in the databases `name.0`, `name.1`, … of a cluster.
 *
 * @example
 * const kv = await openKeyValue(db, 'sessions', { chains: 4, chain: { length: 3 } });
 */
export async function openKeyValue(
  db: Quorlite,
  name: string,
  options: KeyValueOptions = {},
): Promise<KeyValue> {
  const set = new ChainSet(db, name);
  if (options.chains !== undefined) await set.grow(options.chains, options.chain);
  await set.refresh();
  return new KeyValue(set);
}

/**
 * Returns which of `count` chains stores a key, counting from 0. If the key contains a `{tag}`,
 * only the tag is hashed, so keys with the same tag share a chain.
 *
 * @example
 * chainOf('{ann}cart', 4) === chainOf('{ann}total', 4);
 */
export function chainOf(key: string, count: number): number {
  const tag = /\{([^{}]+)\}/.exec(key)?.[1] ?? key;
  return (
    rank(
      tag,
      Array.from({ length: count }, (_, at) => at),
      String,
    )[0] ?? 0
  );
}

class ChainSet implements Objects {
  readonly #db: Quorlite;
  readonly #name: string;
  readonly #tables: ChainTable[] = [];
  #count = 0;

  constructor(db: Quorlite, name: string) {
    this.#db = db;
    this.#name = name;
  }

  transact(sets: Sets): Promise<Committed | Failure> {
    const [first = '', ...others] = keysOf(sets);
    return this.#route((count) => {
      const chain = chainOf(first, count);
      const other = others.find((key) => chainOf(key, count) !== chain);
      if (other === undefined) return this.#table(chain).transact(sets, count);
      const reason =
        'the keys are stored in different replication chains. To store keys in one chain, ' +
        'put the same {tag} in their names, as in {ann}cart and {ann}total';
      throw new QuorliteError(
        'invalid-request',
        `Cannot use "${first}" and "${other}" in one transaction: ${reason}`,
      );
    });
  }

  read(key: string, consistency: Consistency): Promise<Item> {
    return this.#route((count) =>
      this.#table(chainOf(key, count)).read(key, { ...consistency, count }),
    );
  }

  readAll(consistency: Consistency): Promise<Item[]> {
    return this.#route(async (count) => {
      const view = { ...consistency, count };
      const all: Item[] = [];
      for (let chain = 0; chain < count; chain++) {
        for await (const items of pagesOf((after) => this.#table(chain).page(after, view))) {
          all.push(...items.filter(({ key }) => chainOf(key, count) === chain));
        }
      }
      return all;
    });
  }

  /** Rereads the number of chains. Every chain stores it, but chain 0 is always updated first. */
  async refresh(): Promise<void> {
    const count = await this.#table(0).count();
    this.#count = Math.max(1, this.#count, count);
  }

  async grow(count: number, policy: Partial<ChainPolicy> | undefined): Promise<void> {
    if (!Number.isInteger(count) || count < 1 || count > CHAINS_MAX) {
      throw new QuorliteError(
        'invalid-request',
        `Cannot use ${count} chains: the number must be from 1 to ${CHAINS_MAX}`,
      );
    }
    await this.#create(0, policy);
    await this.refresh();
    // An earlier call may have been interrupted while it copied keys to the last existing chain.
    // The loop therefore starts with that chain, and then adds the new ones.
    for (let chain = this.#count - 1; chain < Math.max(count, this.#count); chain++) {
      if (chain >= this.#count) await this.#create(chain, policy);
      if ((await this.#table(chain).count()) === 0) await this.#fill(chain);
    }
  }

  async #create(at: number, policy: Partial<ChainPolicy> | undefined): Promise<void> {
    const { databases } = this.#db;
    const first = (await databases.list()).find(({ name }) => name === `${this.#name}.0`);
    const chain = policy ?? { ...first?.settings.chain, restartEpoch: 0 };
    try {
      await databases.create(`${this.#name}.${at}`, { protocol: 'chain', chain });
    } catch (error) {
      if (!(error instanceof QuorliteError && error.code === 'name-taken')) throw error;
    }
    await this.#table(at).create();
  }

  async #fill(chain: number): Promise<void> {
    const count = chain + 1;
    for (let from = 0; from < chain; from++) {
      await this.#table(from).raiseCount(count);
      // Copy the keys that move from chain `from` to the new chain. Chain `from` may also hold
      // stale copies of keys that it gave away earlier, so check that it was the key's last owner.
      const moves = (key: string): boolean =>
        chainOf(key, count) === chain && chainOf(key, chain) === from;
      for await (const items of this.#select(from, moves)) await this.#table(chain).adopt(items);
    }
    await this.#table(chain).raiseCount(count);
    for (let from = 0; from < chain; from++) {
      const hasMoved = (key: string): boolean => chainOf(key, count) !== from;
      for await (const items of this.#select(from, hasMoved)) await this.#table(from).drop(items);
    }
  }

  async *#select(chain: number, matches: (key: string) => boolean): AsyncGenerator<Item[]> {
    const table = this.#table(chain);
    for await (const page of pagesOf((after) => table.page(after, { count: CHAINS_MAX }))) {
      const items = page.filter(({ key }) => matches(key));
      if (items.length > 0) yield items;
    }
  }

  async #route<T>(attempt: (count: number) => Promise<T>): Promise<T> {
    const deadline = SYSTEM_CLOCK.now() + partsOf(this.#db).defaults.timeoutMs;
    const when = (error: unknown): boolean =>
      error instanceof QuorliteError && error.code === 'moved';
    const retrying = { clock: SYSTEM_CLOCK, pauseMs: 1, pauseMsMax: RETRY_MS, deadline, when };
    let attempts = 0;
    return await retry(retrying, async () => {
      if (attempts++ > 0) await this.refresh();
      return await attempt(this.#count);
    });
  }

  #table(chain: number): ChainTable {
    return (this.#tables[chain] ??= new ChainTable(this.#db.database(`${this.#name}.${chain}`)));
  }
}
