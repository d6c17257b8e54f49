import { must } from '../../base/pure/assert.ts';
import { encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import {
  type Change,
  checkCount,
  checkKey,
  checkSets,
  type Committed,
  compareKeys,
  errorOf,
  type Failure,
  integerOf,
  type Item,
  type Sets,
} from './operations.ts';

/** The value of an object. A string is stored as UTF-8. */
export type Value = string | Uint8Array;

/** How stale a read may be. If no field is set, the read is strong (linearizable). */
export interface Consistency {
  /** If true, the read may return any committed version, however old. */
  readonly eventual?: boolean;
  /** The read must see all writes that were committed at least this many milliseconds ago. */
  readonly maxStalenessMs?: number;
  /** The read may be at most this many log entries behind. */
  readonly maxLag?: number;
}

/** One write of a transaction. */
export type Write =
  | { readonly kind: 'write' | 'append' | 'prepend'; readonly key: string; readonly value: Value }
  | { readonly kind: 'increment'; readonly key: string; readonly by: number }
  | { readonly kind: 'delete'; readonly key: string };

/**
 * An atomic transaction. If every key in `compare` has the expected version, the writes run in
 * order, followed by the reads.
 */
export interface Transaction extends Partial<Omit<Sets, 'write'>> {
  readonly write?: readonly Write[];
}

/** The storage backend of a `KeyValue`. */
export interface Objects {
  transact(sets: Sets): Promise<Committed | Failure>;
  read(key: string, consistency: Consistency): Promise<Item>;
  /** Reads all objects, including deleted ones, in any order. */
  readAll(consistency: Consistency): Promise<Item[]>;
}

/**
 * A key-value store of versioned objects. Each write is one request, takes effect at most once, and
 * increases the version of its key by one. See docs/reference/key-value.md.
 */
export class KeyValue {
  readonly #objects: Objects;

  constructor(objects: Objects) {
    this.#objects = objects;
  }

  /**
   * Reads an object. Its value is null if it does not exist.
   *
   * @throws {QuorliteError} `not-kept` if `version` is given and is not the current one
   * @example
   * const { value, version } = await kv.read('hello', { maxStalenessMs: 500 });
   */
  async read(
    key: string,
    options: Consistency & { readonly version?: number } = {},
  ): Promise<Item> {
    checkKey(key);
    const item = await this.#objects.read(key, checked(options));
    const { version = item.version } = options;
    if (version === item.version) return item;
    const reason = version < item.version ? 'it was replaced' : 'it does not exist';
    const text = `Cannot read version ${version} of "${key}": ${reason}`;
    throw new QuorliteError('not-kept', `${text}; the current version is ${item.version}`);
  }

  /**
   * Reads all objects, ordered by key. They are fetched in several requests, so the result is not a
   * consistent snapshot.
   *
   * @example
   * for (const { key, value } of await kv.readAll()) console.log(key, value);
   */
  async readAll(options: Consistency = {}): Promise<Item[]> {
    const items = await this.#objects.readAll(checked(options));
    return items.filter(({ value }) => value !== null).sort((a, b) => compareKeys(a.key, b.key));
  }

  /**
   * Sets the value, and returns the new version.
   *
   * @example
   * await kv.write('hello', 'world');
   */
  write(key: string, value: Value): Promise<number> {
    return this.#change({ kind: 'write', key, value });
  }

  /**
   * Removes the value, and returns the new version. The key keeps its version counter.
   *
   * @example
   * await kv.delete('hello');
   */
  delete(key: string): Promise<number> {
    return this.#change({ kind: 'delete', key });
  }

  /**
   * Appends bytes to the value, and returns the new version. A missing object counts as empty.
   *
   * @example
   * await kv.append('hello', '!');
   */
  append(key: string, value: Value): Promise<number> {
    return this.#change({ kind: 'append', key, value });
  }

  /**
   * Prepends bytes to the value, and returns the new version.
   *
   * @example
   * await kv.prepend('hello', 'big ');
   */
  prepend(key: string, value: Value): Promise<number> {
    return this.#change({ kind: 'prepend', key, value });
  }

  /**
   * Adds `by` to the value, which must be an integer in decimal notation, and returns the result. A
   * missing object counts as 0.
   *
   * @example
   * const visits = await kv.increment('visits');
   */
  async increment(key: string, by = 1): Promise<number> {
    const result = await this.transact({ write: [{ kind: 'increment', key, by }], read: [key] });
    return integerOf(must(result?.items[0]?.value, () => 'The increment returned no result'));
  }

  /**
   * Subtracts `by` from the value, which must be an integer in decimal notation, and returns the
   * result.
   *
   * @example
   * const left = await kv.decrement('stock', 3);
   */
  decrement(key: string, by = 1): Promise<number> {
    return this.increment(key, -by);
  }

  /**
   * Sets the value only if the key's current version equals `version`. Returns the new version, or
   * null if the versions do not match.
   *
   * @example
   * const isFirst = (await kv.testAndSet('owner', 0, 'me')) !== null;
   */
  async testAndSet(key: string, version: number, value: Value): Promise<number | null> {
    const compare = [{ key, version }];
    const result = await this.transact({ compare, write: [{ kind: 'write', key, value }] });
    return result?.versions[0] ?? null;
  }

  /**
   * Runs a transaction atomically. Returns null, and changes nothing, if a comparison fails.
   *
   * @throws {QuorliteError} `invalid-request` if the keys are stored in different shards (chains).
   *   Keys that contain the same `{tag}` are always stored together.
   * @example
   * await kv.transact({ write: [{ kind: 'delete', key: '{ann}cart' }], read: ['{ann}total'] });
   */
  async transact({ compare = [], write = [], read = [] }: Transaction): Promise<Committed | null> {
    const sets = { compare, write: write.map(changeOf), read };
    checkSets(sets);
    const outcome = await this.#objects.transact(sets);
    if (outcome === 'conflict') return null;
    if (typeof outcome === 'string') throw errorOf(outcome);
    return outcome;
  }

  async #change(write: Write): Promise<number> {
    const result = await this.transact({ write: [write] });
    return must(result?.versions[0], () => 'The write returned no version');
  }
}

/**
 * Yields the pages of a listing, stopping at the first empty one. The `page` callback fetches the
 * objects that follow a given key.
 */
export async function* pagesOf(page: (after: string) => Promise<Item[]>): AsyncGenerator<Item[]> {
  for (let items = await page(''); items.length > 0; items = await page(items.at(-1)?.key ?? '')) {
    yield items;
  }
}

/** Whether a read must be linearizable. */
export function isStrong({ eventual, maxLag, maxStalenessMs }: Consistency): boolean {
  return maxStalenessMs === 0 || (eventual !== true && (maxLag ?? maxStalenessMs) === undefined);
}

function checked(consistency: Consistency): Consistency {
  checkCount('maxLag', consistency.maxLag ?? 0);
  checkCount('maxStalenessMs', consistency.maxStalenessMs ?? 0);
  return consistency;
}

function changeOf(write: Write): Change {
  const { kind, key } = write;
  if (kind === 'delete') return { kind, key, value: NO_BYTES };
  const value = kind === 'increment' ? String(write.by) : write.value;
  return { kind, key, value: typeof value === 'string' ? encodeText(value) : value };
}
