import { Serial } from '../../base/system/serial.ts';
import type { Creation } from '../objects/object-store.ts';
import { EncryptedStore } from './encrypted-store.ts';
import type { Keys } from './keys.ts';
import { OwnObjects } from './own-objects.ts';
import type { Ownership } from './ownership.ts';
import type { ArchiveStore } from './store.ts';

/**
 * The store of a writer. Each change needs a proof of `Ownership`, and throws `Outdated` without
 * one. It deletes only `OwnObjects`.
 */
export class OwnedStore extends EncryptedStore {
  readonly ownership: Ownership;
  readonly objects: OwnObjects = new OwnObjects(this);
  readonly #deletions = new Serial();
  /** The objects that stay, because they are damaged or of another archive. */
  readonly #unproven = new Set<string>();

  constructor(store: ArchiveStore, keys: Keys, ownership: Ownership) {
    super(store, keys);
    this.ownership = ownership;
  }

  override async put(name: string, bytes: Uint8Array): Promise<void> {
    // The name of a base is random, and that of a range says what it contains.
    const isUnique = name.startsWith('base/') || name.startsWith('blob/');
    await (isUnique ? this.ownership.prove() : this.ownership.proveSole());
    await super.put(name, bytes);
  }

  override async add(name: string, bytes: Uint8Array, isConditional: boolean): Promise<Creation> {
    const creation = await this.ownership.add(name, bytes, isConditional);
    if (creation === 'created') this.onUpload(name, bytes.length);
    return creation;
  }

  /** Leaves an object that is not known to belong to this archive. */
  override async remove(name: string): Promise<void> {
    if (this.#unproven.has(name)) return;
    const isOwn = await this.objects.has(name);
    // One object that the store refuses must hold up no other. The proof fails if the store does.
    if (isOwn === 'unread') return await this.ownership.prove();
    if (!isOwn) {
      this.#unproven.add(name);
      return;
    }
    await this.#deletions.run(async () => {
      await this.ownership.proveSole();
      await super.remove(name);
    });
  }
}
