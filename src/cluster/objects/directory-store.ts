import { randomUUID } from 'node:crypto';
import path from 'node:path';

import type { Clock } from '../../base/pure/clock.ts';
import { isExternal, nullIf } from '../../base/system/failures.ts';
import { UNFINISHED } from '../../base/system/save-file.ts';
import { nextTurn } from '../../base/system/waiting.ts';
import { readUserFile } from '../../sqlite/load/user-file.ts';
import { type DirectoryOptions, DirectoryThread } from './directory-thread.ts';
import {
  type Content,
  contentOf,
  type Creation,
  type ObjectStore,
  type OnObjectSize,
  type OnProgress,
  type Range,
  rangesOf,
} from './object-store.ts';

/** Each piece is synced. More unsynced data would slow down other files on the same disk. */
const PIECE_BYTES = 8_388_608;

/**
 * The files in a directory, which may be on a network drive. The directory is never created: if the
 * drive is not mounted, the objects would go to the local disk.
 */
export class DirectoryStore implements ObjectStore {
  readonly place: string;
  readonly #directory: string;
  readonly #thread: DirectoryThread;
  readonly #clock: Clock;

  /** `place` names the directory in messages. */
  constructor(directory: string, options: DirectoryOptions & { readonly place: string }) {
    this.place = options.place;
    this.#directory = directory;
    this.#thread = new DirectoryThread(directory, options);
    this.#clock = options.clock;
  }

  has(name: string): Promise<boolean> {
    return this.#thread.call('has', name);
  }

  get(name: string, range?: Range, onProgress?: OnProgress): Promise<Uint8Array | null> {
    // The calls take turns, so a read also waits while an earlier one makes progress.
    const listener = (): void => onProgress?.();
    const { progressListeners } = this.#thread;
    progressListeners.add(listener);
    return this.#thread
      .call('get', name, range ?? null)
      .finally(() => progressListeners.delete(listener));
  }

  /** The file may be the database of another program. Only a node without data reads one. */
  async stream(name: string): Promise<AsyncIterable<Uint8Array> | null> {
    return (await this.has(name)) ? readUserFile(path.join(this.#directory, name)) : null;
  }

  put(name: string, content: Content): Promise<void> {
    return this.#write(name, content, (written) => this.#thread.call('rename', written, name));
  }

  create(name: string, bytes: Uint8Array): Promise<Creation> {
    const link = (written: string): Promise<Creation> => this.#thread.call('link', written, name);
    return this.#write(name, contentOf(bytes), link);
  }

  async *list(
    folder: string,
    after = '',
    onSize?: OnObjectSize,
  ): AsyncGenerator<readonly string[]> {
    for await (const files of this.#files(folder)) {
      const names = files.filter((name) => name > after && !UNFINISHED.test(name));
      if (onSize !== undefined)
        for (const [name, bytes] of await this.#thread.call('sizes', names)) onSize(name, bytes);
      yield names;
    }
  }

  remove(name: string): Promise<void> {
    return this.#thread.call('remove', name);
  }

  async clean(folder: string, isOwn: (name: string) => boolean): Promise<void> {
    for await (const names of this.#files(folder))
      for (const name of names)
        if (UNFINISHED.test(name) && isOwn(name.replace(UNFINISHED, ''))) await this.remove(name);
  }

  async *#files(folder: string): AsyncGenerator<string[]> {
    for (const batch of await this.#thread.call('list', folder)) {
      yield batch.split('/').map((file) => folder + file);
      await nextTurn(this.#clock);
    }
  }

  /** Writes `content` under a temporary name, from which `publish` gives it its own. */
  async #write<T>(
    name: string,
    content: Content,
    publish: (written: string) => Promise<T>,
  ): Promise<T> {
    const unfinished = `${name}.${randomUUID()}.tmp`;
    try {
      for (const range of rangesOf(content, PIECE_BYTES)) {
        // A view would send its whole buffer to the thread.
        const bytes = new Uint8Array(await content.read(range));
        await this.#thread.call('append', unfinished, range.offset, bytes);
      }
      return await publish(unfinished);
    } finally {
      // Listings leave such a file out, and `clean` removes it.
      await this.remove(unfinished).catch(nullIf(isExternal));
    }
  }
}
