/** Reads the beginnings of many files with few system calls for each. */

import fs from 'node:fs';

import { pinExactly, type PinnedFile } from '../../process/pinned-path.ts';
import { systemPathOf } from '../fuse/disk-files.ts';

const { O_NOATIME, O_NOCTTY, O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = fs.constants;

/** A link or a pipe may have taken a file's place. Opening must neither follow nor wait. */
const FLAGS = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY;

/** A directory. Its texts have a character for each byte. */
interface PinnedParent {
  readonly name: string;
  readonly pinned: PinnedFile;
  readonly pinnedName: string;
}

/** Pins a directory once for all its files, instead of each file. */
export class StartReader implements Disposable {
  #parent: PinnedParent | null = null;
  /** A new access time would cost a write for each file. Only root and the owner may spare it. */
  #keepsTimes = true;

  /** Returns up to `bytes` of a file whose path had no links. Null if it is no regular file. */
  read(file: Buffer, bytes: number): Buffer | null {
    const descriptor = this.#open(this.#pinnedPathOf(file));
    if (descriptor === null) return null;
    try {
      if (!fs.fstatSync(descriptor).isFile()) return null;
      const start = Buffer.allocUnsafe(bytes);
      return start.subarray(0, fs.readSync(descriptor, start, 0, bytes, 0));
    } finally {
      fs.closeSync(descriptor);
    }
  }

  [Symbol.dispose](): void {
    this.#parent?.pinned[Symbol.dispose]();
    this.#parent = null;
  }

  #pinnedPathOf(file: Buffer): Buffer | string {
    const text = file.toString('latin1');
    const slash = text.lastIndexOf('/');
    const name = text.slice(0, slash);
    if (this.#parent?.name !== name) {
      this[Symbol.dispose]();
      const pinned = pinExactly(file.subarray(0, slash));
      this.#parent = { name, pinned, pinnedName: pinned.path.toString('latin1') };
    }
    return systemPathOf(this.#parent.pinnedName + text.slice(slash));
  }

  #open(path: Buffer | string): number | null {
    try {
      return fs.openSync(path, this.#keepsTimes ? FLAGS | O_NOATIME : FLAGS);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ELOOP' || code === 'ENOENT') return null;
      if (code !== 'EPERM' || !this.#keepsTimes) throw error;
      this.#keepsTimes = false;
      return this.#open(path);
    }
  }
}
