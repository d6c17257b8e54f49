import assert from 'node:assert/strict';
import {
  closeSync,
  cpSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeSync,
} from 'node:fs';
import path from 'node:path';

import { run } from './isolated.ts';

/** A directory on its own small file system, which a test can fill. */
export class SmallDisk {
  readonly #at: string;
  readonly #ballast: string;

  /** Mounts the file system at `at`, keeping the directory's content if it exists. */
  constructor(at: string, sizeMib: number) {
    this.#at = at;
    this.#ballast = path.join(at, 'ballast');
    const before = `${at}.before`;
    mkdirSync(at, { recursive: true });
    renameSync(at, before);
    mkdirSync(at);
    run('mount', '-t', 'tmpfs', '-o', `size=${sizeMib}m`, 'tmpfs', at);
    cpSync(before, at, { recursive: true });
    rmSync(before, { recursive: true });
  }

  /** The space that all files but the ballast take. */
  get usedBytes(): number {
    const { blocks, bfree, bsize } = statfsSync(this.#at);
    const ballastBytes = statSync(this.#ballast, { throwIfNoEntry: false })?.size ?? 0;
    return (blocks - bfree) * bsize - ballastBytes;
  }

  /** Fills the disk with a ballast file, leaving `spareBytes` free. */
  fill(spareBytes: number): void {
    const piece = new Uint8Array(64 * 1024);
    const ballast = openSync(this.#ballast, 'a');
    try {
      for (let written = piece.length; written === piece.length;) {
        written = writeSync(ballast, piece);
      }
    } catch (error) {
      assert.equal((error as { readonly code?: string }).code, 'ENOSPC');
    } finally {
      closeSync(ballast);
    }
    if (spareBytes > 0) run('truncate', '--size', `-${spareBytes}`, this.#ballast);
  }

  /** Frees the space by deleting the ballast file. */
  free(): void {
    rmSync(this.#ballast);
  }

  resize(sizeMib: number): void {
    run('mount', '-o', `remount,size=${sizeMib}m`, this.#at);
  }

  /**
   * Unmounts the disk so that its directory can be removed. The unmount is lazy because the nodes
   * are still running and have files open.
   */
  [Symbol.dispose](): void {
    run('umount', '--lazy', this.#at);
  }
}
