import { lastWhere } from '../../../base/pure/search.ts';
import { compareKeys } from '../operations.ts';
import type { Store } from './store.ts';

/**
 * Opens a store in memory.
 *
 * @example
 * await startNode({ address, coordinator, directory, store: memoryStore });
 */
export function memoryStore(): Store {
  const values = new Map<string, Uint8Array>();
  let sorted: readonly string[] | null = null;
  return {
    isDurable: false,
    get: (key) => values.get(key) ?? null,
    keys: (after, limit) => {
      sorted ??= [...values.keys()].sort(compareKeys);
      const all = sorted;
      const from = lastWhere(0, all.length, (at) => compareKeys(all[at - 1] ?? '', after) <= 0);
      return all.slice(from, from + limit);
    },
    write: (batch) => {
      for (const [key, value] of batch) {
        if (value === null || !values.has(key)) sorted = null;
        if (value === null) values.delete(key);
        else values.set(key, new Uint8Array(value));
      }
    },
    sync: () => {},
    close: () => {},
  };
}
