import fs from 'node:fs';
import { basename, join } from 'node:path';

import { SECTOR_BYTES } from '../../../src/base/disk/disk.ts';
import { outputOf } from '../testbed/programs.ts';

/** The image is sparse. With this size, no node is short of space. */
const IMAGE_SIZE = '64G';

/** Without lazy initialization, the kernel writes nothing of its own later. */
const FORMAT = ['-q', '-N', '20000', '-J', 'size=16', '-E', 'lazy_itable_init=0'];

/** An ext4 file system on its own device. It lasts as long as the benchmark's mounts. */
export class CountingDevice {
  readonly folder: string;
  readonly #name: string;

  /** Creates `folder`, and mounts a new device on it. */
  static async mount(folder: string): Promise<CountingDevice> {
    const image = `${folder}.image`;
    fs.mkdirSync(folder);
    await outputOf('truncate', '--size', IMAGE_SIZE, image);
    await outputOf('mkfs.ext4', ...FORMAT, image);
    await outputOf('mount', '-o', 'loop,noatime', image, folder);
    fs.rmdirSync(join(folder, 'lost+found'));
    const source = await outputOf('findmnt', '--noheadings', '--output', 'SOURCE', folder);
    return new CountingDevice(folder, basename(source.trim()));
  }

  constructor(folder: string, name: string) {
    this.folder = folder;
    this.#name = name;
  }

  /** Flushes the file system, and returns all bytes that the device has been sent. */
  async writtenBytes(): Promise<number> {
    await outputOf('sync', '--file-system', this.folder);
    const fields = fs.readFileSync(`/sys/block/${this.#name}/stat`, 'latin1').trim().split(/\s+/);
    return Number(fields[6]) * SECTOR_BYTES;
  }
}
