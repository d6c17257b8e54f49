/**
 * Tells a missing object from a store that has vanished. An empty mount point, or a proxy without
 * its bucket, says of every object that it is missing, and a reader would take that for damage.
 */

import { SPARES } from './spare-names.ts';
import type { ArchiveStore } from './store.ts';

/** Returns a store that, once its keys were read, lacks an object only while it still has keys. */
export function failingIfVanished(store: ArchiveStore): ArchiveStore {
  let keysName: string | null = null;
  const checkPresent = async (): Promise<void> => {
    if (keysName === null || (await store.has(keysName))) return;
    // A writer may have replaced the keys.
    for await (const names of store.list('keys/', ''))
      for (const name of names) if (await store.has(name)) return;
    throw new Error(
      `the archive has vanished: even ${keysName} is gone. Check its mount or bucket`,
    );
  };
  /** Asks twice, because the store may have come back just before the check. */
  const confirmed = async <T>(request: () => Promise<T>, missing: T): Promise<T> => {
    for (let attempt = 0; attempt < 2; attempt++) {
      const answer = await request();
      if (answer !== missing) return answer;
      await checkPresent();
    }
    return missing;
  };
  return {
    place: store.place,
    has: (name) => confirmed(() => store.has(name), false),
    get: async (name, range, onProgress) => {
      const bytes = await confirmed(() => store.get(name, range, onProgress), null);
      if (bytes !== null && (name.startsWith('keys/') || name === SPARES.keys)) keysName = name;
      return bytes;
    },
    put: (name, content) => store.put(name, content),
    create: (name, bytes) => store.create(name, bytes),
    remove: (name) => store.remove(name),
    async *list(folder, after, onSize) {
      yield* store.list(folder, after, onSize);
      await checkPresent();
    },
  };
}
