import type * as Lmdb from 'lmdb' with { 'resolution-mode': 'require' };

import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Store } from './store.ts';

/**
 * The package name is passed to `import()` as a variable, so that TypeScript does not load the
 * package's ES module declarations, which do not compile.
 */
const PACKAGE = 'lmdb';

/**
 * Opens a store in the LMDB file `store.lmdb`. It needs the optional package `lmdb`.
 *
 * @example
 * await startNode({ address, coordinator, directory, store: lmdbStore });
 */
export async function lmdbStore(directory: string): Promise<Store> {
  const { open } = await (import(PACKAGE) as Promise<typeof Lmdb>).catch((cause: unknown) => {
    const text = 'Cannot load the package lmdb: install it with "npm install lmdb"';
    throw new QuorliteError('configuration', text, { cause });
  });
  const db = open<Uint8Array, Buffer>({
    path: `${directory}/store.lmdb`,
    encoding: 'binary',
    keyEncoding: 'binary',
    overlappingSync: false,
  });
  return {
    isDurable: true,
    get: (key) => db.getBinary(Buffer.from(key)) ?? null,
    keys: (after, limit) =>
      Array.from(db.getKeys({ start: Buffer.from(`${after}\0`), limit }), String),
    write: (batch) => {
      db.transactionSync(() => {
        for (const [key, value] of batch) {
          if (value === null) db.removeSync(Buffer.from(key));
          else db.putSync(Buffer.from(key), value);
        }
      });
    },
    // Nothing to do, because LMDB already syncs every commit. Turning that off would let a power
    // loss corrupt the file.
    sync: () => {},
    close: () => db.close(),
  };
}
