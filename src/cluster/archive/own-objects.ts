import { decodeText } from '../../base/pure/bytes.ts';
import { hasCode } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { EncryptedStore } from './encrypted-store.ts';
import { isOfSameArchive } from './keys.ts';
import type { Manifest } from './manifest.ts';
import { readHeader } from './objects.ts';

/**
 * Objects of another archive can lie among those of a branch, as during a copy. So an object is
 * deleted only if its name or its seal belongs to the branch.
 */
export class OwnObjects {
  readonly #store: EncryptedStore;
  /** The ids of the bases that are known to belong to the branch. */
  #bases = new Set<string>();

  constructor(store: EncryptedStore) {
    this.#store = store;
  }

  /** Call it before spans expire. Their bases can then be deleted without a download. */
  noteBases({ databases }: Manifest): void {
    const spans = Object.values(databases).flatMap((archived) => archived.spans);
    this.#bases = new Set(spans.map(({ id }) => id));
  }

  /** It is false for a missing or damaged object, and `unread` if the store refuses it. */
  async has(name: string): Promise<boolean | 'unread'> {
    return (await this.#isOwn(name).catch(nullIf('corrupt')).catch(unreadIfDisk)) ?? false;
  }

  /** @throws {QuorliteError} `corrupt` if the object is missing, or has another seal */
  async #isOwn(name: string): Promise<boolean> {
    const store = this.#store;
    // The name of a range has the id of the keys.
    if (name.startsWith('blob/')) return true;
    if (name.startsWith('keys/'))
      return isOfSameArchive(store.keys.text, decodeText(await store.get(name)));
    if (name.startsWith('base/')) await this.#proveBase(name);
    else await readHeader(store, name);
    return true;
  }

  /** The id of a base is random, so one intact object speaks for all of them. */
  async #proveBase(name: string): Promise<void> {
    const id = name.slice('base/'.length, name.lastIndexOf('-'));
    if (this.#bases.has(id)) return;
    this.#store.decrypt(await this.#store.get(name), name, name);
    this.#bases.add(id);
  }
}

function unreadIfDisk(error: unknown): 'unread' {
  if (hasCode(error, 'disk')) return 'unread';
  throw error;
}
