import { mkdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';

import { run } from './isolated.ts';

/** Shell commands that check whether this machine can mount a disk image. */
export const DISK_NEEDS: string =
  'd=$(mktemp -d); trap "umount $d/m || true; rm -r $d" EXIT; mkdir $d/m; ' +
  'truncate --size 16M $d/i; mkfs.ext4 -q -F $d/i; mount -o loop $d/i $d/m';

/** Mount options. The long commit interval keeps ext4 from flushing by itself during the test. */
const OPTIONS = 'loop,commit=300';

/** An in-memory ext4 disk image, mounted at `at`, that can simulate a power loss. */
export class PowerlessDisk implements AsyncDisposable {
  readonly at: string;
  readonly #folder: string;
  readonly #images: string;
  #image: string;
  #losses = 0;

  /** Use `PowerlessDisk.make()` instead. */
  constructor(folder: string) {
    this.#folder = folder;
    this.#images = path.join(folder, 'images');
    this.#image = path.join(this.#images, 'disk.0');
    this.at = path.join(folder, 'mounted');
  }

  static async make(bytes: number): Promise<PowerlessDisk> {
    const disk = new PowerlessDisk(await mkdtemp(path.join(os.tmpdir(), 'quorlite-power-')));
    mkdirSync(disk.at);
    mkdirSync(disk.#images);
    run('mount', '-t', 'tmpfs', 'tmpfs', disk.#images);
    run('truncate', '--size', String(bytes), disk.#image);
    run('mkfs.ext4', '-q', '-F', disk.#image);
    run('mount', '-o', OPTIONS, disk.#image, disk.at);
    return disk;
  }

  /**
   * Simulates a power loss: keeps the data that has reached the image, and discards the file
   * system's cache. No files on the disk may be open.
   */
  losePower(): void {
    const survived = path.join(this.#images, `disk.${++this.#losses}`);
    run('cp', '--sparse=always', this.#image, survived);
    run('umount', this.at);
    run('rm', this.#image);
    this.#image = survived;
    run('mount', '-o', OPTIONS, survived, this.at);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    run('umount', this.at);
    // The loop device keeps its image open until the last mount namespace with the disk has ended.
    run('umount', '--lazy', this.#images);
    await rm(this.#folder, { recursive: true, force: true });
  }
}
