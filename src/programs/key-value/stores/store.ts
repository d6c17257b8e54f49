/**
 * Storage for a node's committed key-value data: an ordered map from strings to bytes. All methods
 * except `close` are synchronous. If a method throws, the node stops. `storeCases` provides test
 * cases for custom implementations.
 */
export interface Store {
  /**
   * Whether the data survives a restart. If false, the node rebuilds the store at startup from a
   * snapshot file and the log.
   */
  readonly isDurable: boolean;
  /** Returns a key's value, or null. The store must never modify the bytes that it has returned. */
  get(key: string): Uint8Array | null;
  /** Returns up to `limit` keys that are greater than `after`, sorted by their UTF-8 bytes. */
  keys(after: string, limit: number): readonly string[];
  /**
   * Writes a batch atomically. A null value removes its key. A crash may lose the most recent
   * batches, but never part of a batch.
   */
  write(batch: ReadonlyMap<string, Uint8Array | null>): void;
  /** Flushes all earlier writes to disk, so that they survive a power loss. */
  sync(): void;
  close(): void | Promise<void>;
}

/** Opens a store. The store may keep its files in `directory`, which has already been created. */
export type OpenStore = (directory: string) => Store | Promise<Store>;

const KEYS_PER_CALL = 500;

/** Yields, in order, the keys that begin with `prefix` and sort after `prefix + after`. */
export function* keysIn(store: Store, prefix: string, after = ''): Generator<string> {
  for (let last: string | undefined = prefix + after; last !== undefined;) {
    const keys = store.keys(last, KEYS_PER_CALL);
    for (const key of keys) {
      if (!key.startsWith(prefix)) return;
      yield key;
    }
    last = keys.at(-1);
  }
}
