/**
 * Where a node keeps its committed objects: an ordered map from strings to bytes. All methods but
 * `close` are synchronous. An exception stops the node. Test an implementation with `storeCases`.
 */
export interface Store {
  /** If false, the store opens empty and the node refills it from a file and the log. */
  readonly isDurable: boolean;
  /** Returns a key's value, or null. Later calls must not modify the returned bytes. */
  get(key: string): Uint8Array | null;
  /** The first `limit` keys after `after`, in the order of their UTF-8 bytes. */
  keys(after: string, limit: number): readonly string[];
  /** Sets values; null removes a key. A crash may undo the newest batches, each as a whole. */
  write(batch: ReadonlyMap<string, Uint8Array | null>): void;
  /** Makes all batches survive a power loss. */
  sync(): void;
  close(): void | Promise<void>;
}

/** Opens a store. It may keep files in `directory`, which exists. */
export type OpenStore = (directory: string) => Store | Promise<Store>;

const KEYS_PER_CALL = 500;

/** The keys that begin with `prefix` and follow `prefix + after`, in order. */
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
