import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';

import { must } from '../../src/base/pure/assert.ts';
import { UNFINISHED } from '../../src/base/system/save-file.ts';
import type { ArchiveStorage } from './branch-site.ts';
import { SmallDisk } from './small-disk.ts';

const DISK_MIB = 32;

/** A directory on a drive. A `small` drive needs a mount namespace, and only it can be filled. */
export class ArchiveDirectory implements ArchiveStorage, Disposable {
  readonly #drive = fs.mkdtempSync(join(tmpdir(), 'quorlite-branches-'));
  readonly #path = join(this.#drive, 'archive');
  readonly #disk: SmallDisk | null;
  readonly url: string = `file://${this.#path}`;

  constructor(size: 'small' | 'large') {
    fs.mkdirSync(this.#path);
    this.#disk = size === 'small' ? new SmallDisk(this.#drive, DISK_MIB) : null;
  }

  async names(): Promise<string[]> {
    const entries = await fs.promises.readdir(this.#path, { recursive: true, withFileTypes: true });
    const files = entries.filter((entry) => entry.isFile() && !UNFINISHED.test(entry.name));
    return files.map(({ parentPath, name }) => relative(this.#path, join(parentPath, name))).sort();
  }

  get(name: string): Promise<Uint8Array> {
    return fs.promises.readFile(join(this.#path, name));
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    const incoming = join(this.#drive, 'incoming');
    const file = join(this.#path, name);
    await fs.promises.mkdir(dirname(file), { recursive: true });
    await fs.promises.writeFile(incoming, bytes);
    await fs.promises.rename(incoming, file);
  }

  async empty(): Promise<void> {
    await fs.promises.rm(this.#path, { recursive: true });
    await fs.promises.mkdir(this.#path);
  }

  interrupt(): Disposable {
    const away = join(this.#drive, 'away');
    fs.renameSync(this.#path, away);
    return { [Symbol.dispose]: () => fs.renameSync(away, this.#path) };
  }

  leaveRoom(bytes: number): Disposable {
    const disk = must(this.#disk, () => 'Only a small drive can be filled');
    disk.fill(bytes);
    return { [Symbol.dispose]: () => disk.free() };
  }

  [Symbol.dispose](): void {
    this.#disk?.[Symbol.dispose]();
    fs.rmSync(this.#drive, { recursive: true });
  }
}
