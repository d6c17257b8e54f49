import { createReadStream, existsSync } from 'node:fs';
import { access, readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';

import { saveFile, UNFINISHED } from '../../base/system/save-file.ts';
import { readUserFile } from '../../sqlite/load/user-file.ts';
import { belongsTo } from './object-name.ts';
import type { DirectoryPlace } from './plan.ts';
import type { Target } from './target.ts';

/**
 * Stores backups as files in an existing directory. A missing directory is not created: it may be
 * on a network drive that is not mounted, and the backups would then go to the local disk.
 */
export class DirectoryTarget implements Target {
  readonly place: string;

  constructor({ directory }: DirectoryPlace) {
    this.place = path.resolve(directory);
  }

  async get(name: string): Promise<Readable | null> {
    try {
      await access(this.#pathOf(name));
      return Readable.from(readUserFile(this.#pathOf(name)), { objectMode: false });
    } catch (error) {
      if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
      throw error;
    }
  }

  has(name: string): Promise<boolean> {
    return Promise.resolve(existsSync(this.#pathOf(name)));
  }

  async versions(name: string): Promise<string[]> {
    const folder = path.dirname(this.#pathOf(name));
    const files = existsSync(folder) ? await readdir(folder) : [];
    const prefix = name.slice(0, name.lastIndexOf('/') + 1);
    return files.map((file) => prefix + file).filter((object) => belongsTo(name, object));
  }

  async put(name: string, file: string, signal: AbortSignal): Promise<void> {
    await saveFile(this.#pathOf(name), createReadStream(file), { signal });
  }

  async clean(name: string): Promise<void> {
    const folder = path.dirname(this.#pathOf(name));
    const unfinished = (await readdir(folder)).filter(
      (file) =>
        UNFINISHED.test(file) && belongsTo(path.basename(name), file.replace(UNFINISHED, '')),
    );
    await Promise.all(unfinished.map((file) => rm(path.join(folder, file), { force: true })));
  }

  #pathOf(name: string): string {
    return path.join(this.place, name);
  }
}
