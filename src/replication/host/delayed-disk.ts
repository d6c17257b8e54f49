import type { Disk, DiskFile, SyncDone } from '../../base/disk/disk.ts';
import { totalBytesOf } from '../../base/disk/free-space.ts';

/**
 * A disk whose syncs take `delayMs` longer, used only to benchmark slower disks. The delay blocks
 * the thread for `sync`, but not for `syncSoon`.
 */
export class DelayedDisk implements Disk {
  readonly #disk: Disk;
  readonly #delayMs: number;
  readonly #sleeper = new Int32Array(new SharedArrayBuffer(4));

  constructor(disk: Disk, delayMs: number) {
    this.#disk = disk;
    this.#delayMs = delayMs;
  }

  open(path: string, mode: 'create' | 'existing'): DiskFile {
    const file = this.#disk.open(path, mode);
    return {
      size: () => file.size(),
      read: (into, position) => file.read(into, position),
      write: (bytes, position) => {
        file.write(bytes, position);
      },
      ...(file.truncate && { truncate: file.truncate.bind(file) }),
      sync: () => {
        file.sync();
        Atomics.wait(this.#sleeper, 0, 0, this.#delayMs);
      },
      syncSoon: (done) => {
        file.syncSoon((error) => {
          // This sync is asynchronous, so its delay must not block the thread.
          const waited = Atomics.waitAsync(this.#sleeper, 0, 0, this.#delayMs);
          if (waited.async) {
            void waited.value.then(() => {
              done(error);
            });
          } else {
            done(error);
          }
        });
      },
      close: () => {
        file.close();
      },
    };
  }

  exists(path: string): boolean {
    return this.#disk.exists(path);
  }

  list(directory: string): string[] {
    return this.#disk.list(directory);
  }

  makeDirectory(path: string, access?: 'private'): void {
    this.#disk.makeDirectory(path, access);
  }

  readAll(path: string): Uint8Array {
    return this.#disk.readAll(path);
  }

  rename(from: string, to: string): void {
    this.#disk.rename(from, to);
  }

  link(from: string, to: string): void {
    if (this.#disk.link === undefined) throw new Error('The disk has no links');
    this.#disk.link(from, to);
  }

  remove(path: string): void {
    this.#disk.remove(path);
  }

  syncDirectory(directory: string): void {
    this.#disk.syncDirectory(directory);
  }

  syncDirectorySoon(directory: string, done: SyncDone): void {
    this.#disk.syncDirectorySoon(directory, done);
  }

  totalBytes(path: string): number {
    return totalBytesOf(this.#disk, path);
  }

  freeBytes(path: string): number {
    return this.#disk.freeBytes(path);
  }
}
