import { must } from '../pure/assert.ts';
import { QuorliteError } from '../pure/errors.ts';
import { SYSTEM_CLOCK } from '../system/system.ts';
import { type Disk, type DiskFile, SECTOR_BYTES, type SyncDone } from './disk.ts';
import { MemoryFile } from './memory-file.ts';
import { type ChangedName, syncedNames } from './synced-names.ts';

/** A disk call into which a fault can be injected. */
export interface DiskCall {
  readonly operation:
    | 'open'
    | 'read'
    | 'write'
    | 'sync'
    | 'rename'
    | 'link'
    | 'remove'
    | 'list'
    | 'make-directory'
    | 'sync-directory';
  readonly path: string;
  /** The number of earlier calls that modified or synced the disk. */
  readonly number: number;
}

/**
 * A failure to inject into a disk call. The failed call has no effect, with two exceptions: a
 * failed sync drops the unsynced data, and a short write stores its first `wroteBytes` bytes.
 *
 * `killed` simulates the process dying just before the call. The test must then fail all later
 * calls with `killed` too, and finally call `MemoryDisk.kill` or `MemoryDisk.crash`.
 */
export type DiskFault = 'disk' | 'disk-full' | 'killed' | { readonly wroteBytes: number };

/** An unsynced change that a crash may lose. */
export type Volatile =
  | { readonly kind: 'sector'; readonly path: string; readonly offset: number }
  /**
   * A change to a directory: a file was created, renamed or removed. If a crash loses this change,
   * it also loses all later changes to the same directory.
   */
  | { readonly kind: 'name'; readonly directory: string; readonly path: string };

interface PendingName extends ChangedName {
  readonly directory: string;
  readonly apply: (names: Map<string, MemoryFile>) => void;
}

/** Options of `MemoryDisk`. */
export interface MemoryDiskOptions {
  /** Schedules a function for a later event loop turn. Used to complete background syncs. */
  readonly later: (run: () => void) => void;
  /** Maximum total size of all files. */
  readonly capacityBytes: number;
}

/**
 * An in-memory `Disk` with two images: the visible state, and the durable state that survives a
 * power failure. Writes become durable when the file is synced, and file names when the directory
 * is synced. `crash` decides which unsynced sectors and names survive. Directories are durable as
 * soon as they are created.
 */
export class MemoryDisk implements Disk {
  /** Chooses the fault to inject into each call. If null, no faults are injected. */
  fault: ((call: DiskCall) => DiskFault | null) | null = null;
  capacityBytes: number;
  readonly #later: (run: () => void) => void;
  #names = new Map<string, MemoryFile>();
  readonly #durableNames = new Map<string, MemoryFile>();
  readonly #directories = new Set<string>(['/', '.']);
  #pendingNames: PendingName[] = [];
  #calls = 0;
  /** Incremented by each crash or kill, which invalidates all open file handles. */
  #epoch = 0;

  constructor(options: Partial<MemoryDiskOptions> = {}) {
    this.#later = options.later ?? ((run) => SYSTEM_CLOCK.defer(run));
    this.capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
  }

  /** The number of calls so far that modified or synced the disk. */
  get calls(): number {
    return this.#calls;
  }

  open(path: string, mode: 'create' | 'existing'): DiskFile {
    if (mode === 'create') {
      this.injectFault('open', path);
      this.#parent(path);
      if (this.#names.has(path)) throw this.#error(`create ${path}`, 'it exists');
      const file = new MemoryFile();
      this.#name({ path }, (names) => names.set(path, file));
      return new MemoryHandle(this, path, file);
    }
    return new MemoryHandle(this, path, this.#file(path, 'open'));
  }

  exists(path: string): boolean {
    return this.#names.has(path) || this.#directories.has(path);
  }

  list(directory: string): string[] {
    this.injectFault('list', directory);
    if (!this.#directories.has(directory))
      throw this.#error(`list ${directory}`, 'no such directory');
    const prefix = `${directory}/`;
    const paths = [...this.#names.keys(), ...this.#directories];
    return paths
      .filter((path) => path.startsWith(prefix) && !path.slice(prefix.length).includes('/'))
      .map((path) => path.slice(prefix.length))
      .sort();
  }

  makeDirectory(path: string): void {
    if (this.#directories.has(path)) return;
    this.injectFault('make-directory', path);
    let end = path.length;
    while (end > 0) {
      this.#directories.add(path.slice(0, end));
      end = path.lastIndexOf('/', end - 1);
    }
  }

  readAll(path: string): Uint8Array {
    this.injectFault('read', path);
    return this.#file(path, 'read').bytes.slice();
  }

  rename(from: string, to: string): void {
    this.injectFault('rename', from);
    const file = this.#file(from, 'rename');
    this.#parent(to);
    this.#name({ path: to, from }, (names) => {
      names.delete(from);
      names.set(to, file);
    });
  }

  link(from: string, to: string): void {
    this.injectFault('link', from);
    const file = this.#file(from, 'link');
    this.#parent(to);
    if (this.#names.has(to)) throw this.#error(`create ${to}`, 'it exists');
    this.#name({ path: to }, (names) => names.set(to, file));
  }

  remove(path: string): void {
    this.injectFault('remove', path);
    if (this.#directories.delete(path)) return;
    this.#file(path, 'remove');
    this.#name({ path }, (names) => names.delete(path));
  }

  syncDirectory(directory: string): void {
    this.injectFault('sync-directory', directory);
    this.#syncNames(directory);
  }

  syncDirectorySoon(directory: string, done: SyncDone): void {
    this.soon(done, () => this.syncDirectory(directory));
  }

  totalBytes(_path: string): number {
    return this.capacityBytes;
  }

  freeBytes(_path: string): number {
    return Math.max(0, this.capacityBytes - this.#used());
  }

  /** Simulates a power failure. `loses` decides which unsynced changes are lost. */
  crash(loses: (what: Volatile) => boolean): void {
    this.#epoch++;
    const blocked = new Set<string>();
    for (const { directory, path, apply } of this.#pendingNames) {
      if (blocked.has(directory) || loses({ kind: 'name', directory, path }))
        blocked.add(directory);
      else apply(this.#durableNames);
    }
    this.#pendingNames = [];
    this.#names = new Map(this.#durableNames);
    for (const [path, file] of this.#names) {
      file.crash((sector) => loses({ kind: 'sector', path, offset: sector * SECTOR_BYTES }));
    }
  }

  /** Simulates killing the process: files are closed, and unsynced data stays in the cache. */
  kill(): void {
    this.#epoch++;
  }

  /** Corrupts a file's byte by XORing it with `mask`. The damage survives a crash. */
  flip(path: string, offset: number, mask: number): void {
    this.#file(path, 'damage').flip(offset, mask);
  }

  /** Durably replaces a file's contents, to simulate a restored backup or a truncated file. */
  replace(path: string, bytes: Uint8Array): void {
    this.#parent(path);
    const file = new MemoryFile();
    file.write(bytes, 0);
    file.sync();
    this.#names.set(path, file);
    this.#durableNames.set(path, file);
  }

  /** Paths of all files, sorted. */
  paths(): string[] {
    return [...this.#names.keys()].sort();
  }

  /** Returns an independent copy of this disk, in which all directories count as synced. */
  fork(): MemoryDisk {
    const copy = new MemoryDisk({ later: this.#later, capacityBytes: this.capacityBytes });
    for (const directory of this.#directories) copy.#directories.add(directory);
    const twins = new Map<MemoryFile, MemoryFile>();
    for (const [path, file] of this.#names) {
      const twin = twins.get(file) ?? file.copy();
      twins.set(file, twin);
      copy.#names.set(path, twin);
      copy.#durableNames.set(path, twin);
    }
    return copy;
  }

  /**
   * For use in this module only. Asks `this.fault` whether a disk call should fail. If so, calls
   * `onFault` and throws. Also counts the calls that modify or sync the disk.
   */
  injectFault(
    operation: DiskCall['operation'],
    path: string,
    onFault: (fault: DiskFault) => void = () => {},
  ): void {
    const changes = operation !== 'read' && operation !== 'list';
    const number = changes ? this.#calls++ : this.#calls;
    const fault = this.fault?.({ operation, path, number }) ?? null;
    if (fault === null) return;
    onFault(fault);
    const full = fault === 'disk-full';
    const why =
      fault === 'killed' ? 'the process died' : full ? 'no space is left' : 'input/output error';
    throw new QuorliteError(full ? 'disk-full' : 'disk', `Cannot ${operation} ${path}: ${why}`);
  }

  /** Internal. Throws `disk-full` unless the disk has room for `more` additional bytes. */
  claim(path: string, more: number): void {
    if (more > 0 && this.#used() + more > this.capacityBytes) {
      throw new QuorliteError('disk-full', `Cannot extend ${path}: no space is left`);
    }
  }

  /** Internal. Runs `work` and then `done` asynchronously, unless a crash or kill comes first. */
  soon(done: SyncDone, work: () => void): void {
    const epoch = this.#epoch;
    this.#later(() => {
      if (epoch !== this.#epoch) return;
      let failure: Error | null = null;
      try {
        work();
      } catch (error) {
        failure = QuorliteError.from(error, 'disk');
      }
      done(failure);
    });
  }

  get epoch(): number {
    return this.#epoch;
  }

  #name(change: ChangedName, apply: (names: Map<string, MemoryFile>) => void): void {
    apply(this.#names);
    this.#pendingNames.push({ ...change, directory: this.#parent(change.path), apply });
  }

  #syncNames(directory: string): void {
    const synced = syncedNames(this.#pendingNames, (pending) => pending.directory === directory);
    for (const { apply } of synced) apply(this.#durableNames);
    this.#pendingNames = this.#pendingNames.filter((pending) => !synced.has(pending));
  }

  #parent(path: string): string {
    const at = path.lastIndexOf('/');
    const parent = at <= 0 ? '/' : path.slice(0, at);
    if (!this.#directories.has(parent)) throw this.#error(`open ${path}`, 'no such directory');
    return parent;
  }

  #file(path: string, operation: string): MemoryFile {
    const file = this.#names.get(path);
    if (file === undefined) throw this.#error(`${operation} ${path}`, 'no such file');
    return file;
  }

  #used(): number {
    let bytes = 0;
    for (const file of new Set(this.#names.values())) bytes += file.size;
    return bytes;
  }

  #error(attempted: string, why: string): QuorliteError {
    return new QuorliteError('disk', `Cannot ${attempted}: ${why}`);
  }
}

class MemoryHandle implements DiskFile {
  readonly #disk: MemoryDisk;
  readonly #path: string;
  readonly #epoch: number;
  #file: MemoryFile | null;

  constructor(disk: MemoryDisk, path: string, file: MemoryFile) {
    this.#disk = disk;
    this.#path = path;
    this.#epoch = disk.epoch;
    this.#file = file;
  }

  size(): number {
    return this.#open().size;
  }

  read(into: Uint8Array, position: number): number {
    this.#disk.injectFault('read', this.#path);
    return this.#open().read(into, position);
  }

  write(bytes: Uint8Array, position: number): void {
    const file = this.#open();
    this.#disk.injectFault('write', this.#path, (fault) => {
      if (typeof fault === 'object') file.write(bytes.subarray(0, fault.wroteBytes), position);
    });
    this.#disk.claim(this.#path, position + bytes.length - file.size);
    file.write(bytes, position);
  }

  truncate(length: number): void {
    const file = this.#open();
    this.#disk.injectFault('write', this.#path);
    file.truncate(length);
  }

  sync(): void {
    this.#sync(this.#open());
  }

  syncSoon(done: SyncDone): void {
    const file = this.#open();
    const issued = file.pending();
    this.#disk.soon(done, () => this.#sync(file, issued));
  }

  close(): void {
    this.#file = null;
  }

  #sync(file: MemoryFile, issued = file.pending()): void {
    this.#disk.injectFault('sync', this.#path, (fault) => {
      // Imitate Linux after a failed fsync ("fsyncgate"): the unsynced data never reaches the disk,
      // but the next sync reports success.
      if (fault !== 'killed') file.drop();
    });
    file.sync(issued);
  }

  #open(): MemoryFile {
    if (this.#epoch !== this.#disk.epoch) {
      throw new QuorliteError('disk', `Cannot use ${this.#path}: the process that opened it died`);
    }
    return must(this.#file, () => `${this.#path} is closed`);
  }
}
