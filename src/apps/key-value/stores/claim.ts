import { replaceFile } from '../../../base/disk/replace-file.ts';
import { encodeText, equalBytes } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { StateOptions } from './state.ts';
import type { Store } from './store.ts';

const OWNER = 'owner';
const FORMAT = 1;

/**
 * Binds a key-value store to a node's data directory, so that they can only be used together. The
 * log in the directory holds only recent writes, and relies on this store for all older ones. With
 * an empty store or another node's store, the node would therefore have wrong data.
 *
 * @throws {QuorliteError} `configuration` if the store and the directory do not belong together
 */
export function claim(store: Store, incarnation: string, { disk, directory }: StateOptions): void {
  const refuse = (reason: string): never => {
    throw new QuorliteError('configuration', `Cannot use this store with ${directory}: ${reason}`);
  };
  const owner = encodeText(`${FORMAT} ${incarnation} ${store.isDurable ? 'durable' : 'volatile'}`);
  const found = store.get(OWNER);
  if (found === null ? store.keys('', 1).length > 0 : !equalBytes(found, owner)) {
    refuse('the store has data of another node, program or version. Give each node an empty store');
  }
  const path = `${directory}/store.owner`;
  if (!disk.exists(path)) {
    store.write(new Map([[OWNER, owner]]));
    store.sync();
    replaceFile(disk, path, owner);
  } else if (!equalBytes(disk.readAll(path), owner) || (store.isDurable && found === null)) {
    refuse(
      'this node kept its keys and values in another store before. ' +
        'Use that store, or start a new node with an empty directory and an empty store',
    );
  }
}
