import type { Disk, DiskFile, SyncDone } from '../../src/base/disk/disk.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';
import type { MachineDisk } from './disk.ts';
import { Inode, SECTOR_BYTES } from './inode.ts';
import type { Lifetime } from './lifetime.ts';

/** One process's view of a machine's disk. Synchronous calls block that process. */
export class MountedDisk implements Disk {
  readonly #machine: MachineDisk;
  readonly #lifetime: Lifetime;

  constructor(machine: MachineDisk, lifetime: Lifetime) {
    this.#machine = machine;
    this.#lifetime = lifetime;
  }

  open(path: string, mode: 'create' | 'existing'): DiskFile {
    const machine = this.#machine;
    if (mode === 'existing') return new MountedFile(machine, this.#lifetime, this.#inode(path));
    if (machine.find(path) !== undefined) throw broken(`open ${path}: it exists`);
    if (!machine.hasDirectory(directoryOf(path))) throw broken(`open ${path}: no such directory`);
    if (machine.condition.full || machine.limit?.freeBytes === 0) throw noSpace(`open ${path}`);
    const inode = new Inode();
    machine.link(path, inode, this.#lifetime.time);
    return new MountedFile(machine, this.#lifetime, inode);
  }

  exists(path: string): boolean {
    return this.#machine.find(path) !== undefined || this.#machine.hasDirectory(path);
  }

  list(directory: string): string[] {
    const prefix = directory.endsWith('/') ? directory : `${directory}/`;
    if (!this.#machine.hasDirectory(directory)) throw broken(`list ${directory}: not found`);
    return [...this.#machine.files(), ...this.#machine.directories()]
      .sort()
      .filter((path) => path.startsWith(prefix) && !path.slice(prefix.length).includes('/'))
      .map((path) => path.slice(prefix.length));
  }

  makeDirectory(path: string): void {
    this.#machine.addDirectory(path, this.#lifetime.time);
  }

  readAll(path: string): Uint8Array {
    if (this.#machine.fails('read')) throw broken(`read ${path}`);
    return this.#inode(path).contents();
  }

  rename(from: string, to: string): void {
    this.#inode(from);
    if (this.#machine.fails('directory')) throw broken(`rename ${from}`);
    this.#machine.rename(from, to, this.#lifetime.time);
  }

  link(from: string, to: string): void {
    const inode = this.#inode(from);
    if (this.#machine.find(to) !== undefined) throw broken(`link ${to}: it exists`);
    if (!this.#machine.hasDirectory(directoryOf(to))) throw broken(`link ${to}: no such directory`);
    if (this.#machine.fails('directory')) throw broken(`link ${from}`);
    this.#machine.link(to, inode, this.#lifetime.time);
  }

  remove(path: string): void {
    if (this.#machine.hasDirectory(path)) {
      if (this.list(path).length > 0) throw broken(`remove ${path}: it is not empty`);
      this.#machine.removeDirectory(path);
      return;
    }
    this.#inode(path);
    this.#machine.unlink(path, this.#lifetime.time);
  }

  syncDirectory(directory: string): void {
    const from = this.#lifetime.time;
    this.#lifetime.block(this.#machine.syncTakes(from));
    if (this.#machine.fails('directory')) throw broken(`sync directory ${directory}`);
    this.#machine.keepNames(directory, this.#lifetime.time);
  }

  syncDirectorySoon(directory: string, done: SyncDone): void {
    const at = this.#lifetime.time + this.#machine.syncTakes(this.#lifetime.time);
    const fails = this.#machine.fails('directory');
    if (!fails) this.#machine.keepNames(directory, at);
    this.#machine.events.at(at, this.#lifetime, () => {
      done(fails ? broken(`sync directory ${directory}`) : null);
    });
  }

  totalBytes(): number {
    return this.#machine.capacity?.bytes ?? 1024 ** 4;
  }

  freeBytes(): number {
    return this.#machine.freeBytes;
  }

  #inode(path: string): Inode {
    const inode = this.#machine.find(path);
    if (inode === undefined) throw broken(`open ${path}: not found`);
    return inode;
  }
}

class MountedFile implements DiskFile {
  readonly #machine: MachineDisk;
  readonly #lifetime: Lifetime;
  readonly #inode: Inode;

  constructor(machine: MachineDisk, lifetime: Lifetime, inode: Inode) {
    this.#machine = machine;
    this.#lifetime = lifetime;
    this.#inode = inode;
  }

  size(): number {
    return this.#inode.size;
  }

  read(into: Uint8Array, position: number): number {
    if (this.#machine.fails('read')) throw broken('read');
    return this.#inode.read(into, position);
  }

  write(bytes: Uint8Array, position: number): void {
    if (this.#machine.fails('write')) {
      // Write part of the data before failing, which is the hardest case to recover from.
      const whole = Math.floor(bytes.length / SECTOR_BYTES / 2) * SECTOR_BYTES;
      this.#inode.write(bytes.subarray(0, whole), position, this.#when());
      throw broken('write');
    }
    const growth = position + bytes.length - this.#inode.size;
    if (growth > 0 && this.#machine.condition.full) throw noSpace('write');
    const { limit } = this.#machine;
    const lacking = growth > 0 && limit !== null ? growth - limit.admit(growth) : 0;
    if (lacking > 0) {
      const fitting = bytes.subarray(0, Math.max(0, bytes.length - lacking));
      this.#inode.write(fitting, position, this.#when());
      throw noSpace('write');
    }
    this.#inode.write(bytes, position, this.#when());
  }

  truncate(length: number): void {
    if (this.#machine.fails('write')) throw broken('truncate');
    this.#inode.truncate(length);
  }

  sync(): void {
    const takes = this.#machine.syncTakes(this.#lifetime.time);
    if (this.#machine.fails('sync')) {
      this.#lifetime.block(takes);
      this.#inode.failSync();
      throw broken('sync');
    }
    const { time } = this.#lifetime;
    this.#machine.beginSync(this.#inode, time, time + takes);
    this.#lifetime.block(takes);
  }

  syncSoon(done: SyncDone): void {
    const machine = this.#machine;
    const at = this.#lifetime.time + machine.syncTakes(this.#lifetime.time);
    if (machine.fails('sync')) {
      this.#inode.failSync();
      machine.events.at(at, this.#lifetime, () => {
        done(broken('sync'));
      });
      return;
    }
    machine.beginSync(this.#inode, this.#lifetime.time, at);
    machine.events.at(at, this.#lifetime, () => {
      machine.settle(at);
      done(null);
    });
  }

  close(): void {}

  #when(): { readonly at: number; readonly now: number } {
    return { at: this.#lifetime.time, now: this.#machine.events.now };
  }
}

function broken(attempted: string): QuorliteError {
  return new QuorliteError('disk', `Cannot ${attempted}: EIO (simulated)`);
}

function noSpace(attempted: string): QuorliteError {
  return new QuorliteError('disk-full', `Cannot ${attempted}: no space is left (simulated)`);
}

/** The directory of a path. */
export function directoryOf(path: string): string {
  const at = path.lastIndexOf('/');
  return at <= 0 ? '/' : path.slice(0, at);
}
