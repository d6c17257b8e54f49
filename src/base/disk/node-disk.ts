import fs from 'node:fs';
import { promisify } from 'node:util';

import { messageOf, QuorliteError } from '../pure/errors.ts';
import { checkMemory } from '../system/memory-watch.ts';
import { Serial } from '../system/serial.ts';
import { SYSTEM_CLOCK } from '../system/system.ts';
import type { Disk, DiskFile, SyncDone } from './disk.ts';
import { isOutOfRoom } from './out-of-room.ts';
import { syncDirectory, syncDirectorySoon } from './sync-directory.ts';

/** Files of at least this size are deleted in steps, to avoid stalling other disk operations. */
const LARGE_BYTES = 8_388_608;

/** Each file that waits for that holds a descriptor, so any further one is deleted at once. */
const QUEUED_FILES_MAX = 32;
let queuedFiles = 0;

/** A `Disk` backed by node:fs. Each long transfer passes it, so it also checks the memory. */
export class NodeDisk implements Disk {
  /** Inode numbers of the open files, one element per open handle. */
  readonly #open: number[] = [];

  open(path: string, mode: 'create' | 'existing'): DiskFile {
    return attempt(`open ${path}`, () => {
      const descriptor = fs.openSync(path, mode === 'create' ? 'wx+' : 'r+');
      const { ino } = fs.fstatSync(descriptor);
      this.#open.push(ino);
      return new NodeFile(path, descriptor, () => {
        this.#open.splice(this.#open.indexOf(ino), 1);
      });
    });
  }

  exists(path: string): boolean {
    return fs.existsSync(path);
  }

  list(directory: string): string[] {
    return attempt(`list ${directory}`, () => fs.readdirSync(directory).sort());
  }

  /** Only the owner can enter a `private` directory. An existing directory keeps its mode. */
  makeDirectory(path: string, access?: 'private'): void {
    attempt(`make directory ${path}`, () => {
      const isNew = fs.mkdirSync(path, { recursive: true }) !== undefined;
      if (isNew && access === 'private') fs.chmodSync(path, 0o700);
    });
  }

  readAll(path: string): Uint8Array {
    checkMemory();
    return attempt(`read ${path}`, () => {
      const bytes = fs.readFileSync(path);
      return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
    });
  }

  rename(from: string, to: string): void {
    attempt(`rename ${from} to ${to}`, () => fs.renameSync(from, to));
  }

  link(from: string, to: string): void {
    attempt(`link ${from} to ${to}`, () => fs.linkSync(from, to));
  }

  remove(path: string): void {
    attempt(`remove ${path}`, () => {
      const found = fs.lstatSync(path);
      const isSmall = found.size < LARGE_BYTES || process.platform === 'win32';
      const isAtOnce = isSmall || queuedFiles >= QUEUED_FILES_MAX;
      if (found.isDirectory()) fs.rmdirSync(path);
      // Large files are normally deleted by truncating them in steps. A file that is still open or
      // has another hard link must keep its data, so it is only unlinked.
      else if (isAtOnce || found.nlink > 1 || this.#open.includes(found.ino)) fs.unlinkSync(path);
      else {
        const descriptor = fs.openSync(path, 'r+');
        fs.unlinkSync(path);
        freeSlowly(descriptor, found.size);
      }
    });
  }

  syncDirectory(directory: string): void {
    attempt(`sync directory ${directory}`, () => syncDirectory(directory));
  }

  syncDirectorySoon(directory: string, done: SyncDone): void {
    syncDirectorySoon(directory, (error) =>
      done(error ? failure(`sync directory ${directory}`, error) : null),
    );
  }

  freeBytes(path: string): number {
    return attempt(`measure free space of ${path}`, () => {
      const { bavail, bsize } = fs.statfsSync(path);
      return bavail * bsize;
    });
  }

  totalBytes(path: string): number {
    return attempt(`measure the file system of ${path}`, () => {
      const { blocks, bsize } = fs.statfsSync(path);
      return blocks * bsize;
    });
  }
}

class NodeFile implements DiskFile {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #onClose: () => void;
  #syncs = 0;
  #closed = false;

  constructor(path: string, descriptor: number, onClose: () => void) {
    this.#path = path;
    this.#descriptor = descriptor;
    this.#onClose = onClose;
  }

  size(): number {
    return attempt(`get the size of ${this.#path}`, () => fs.fstatSync(this.#descriptor).size);
  }

  read(into: Uint8Array, position: number): number {
    checkMemory();
    return attempt(`read ${into.length} bytes at offset ${position} of ${this.#path}`, () => {
      let total = 0;
      while (total < into.length) {
        const left = into.length - total;
        const count = fs.readSync(this.#descriptor, into, total, left, position + total);
        if (count === 0) break;
        total += count;
      }
      return total;
    });
  }

  // Catches errors inline. The `attempt` helper would allocate a closure for every write.
  write(bytes: Uint8Array, position: number): void {
    checkMemory();
    try {
      let total = 0;
      while (total < bytes.length) {
        const left = bytes.length - total;
        total += fs.writeSync(this.#descriptor, bytes, total, left, position + total);
      }
    } catch (error) {
      throw failure(`write ${bytes.length} bytes at offset ${position} of ${this.#path}`, error);
    }
  }

  truncate(length: number): void {
    attempt(`truncate ${this.#path}`, () => fs.ftruncateSync(this.#descriptor, length));
  }

  sync(): void {
    try {
      fs.fdatasyncSync(this.#descriptor);
    } catch (error) {
      throw failure(`sync ${this.#path}`, error);
    }
  }

  syncSoon(done: SyncDone): void {
    this.#syncs++;
    fs.fdatasync(this.#descriptor, (error) => {
      this.#syncs--;
      this.#closeWhenIdle();
      done(error ? failure(`sync ${this.#path}`, error) : null);
    });
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClose();
    this.#closeWhenIdle();
  }

  // Closes the descriptor only once no sync is pending. Otherwise its number could be reused, and a
  // pending sync would run on the wrong file.
  #closeWhenIdle(): void {
    if (!this.#closed || this.#syncs > 0) return;
    try {
      // Closing a large unlinked file is slow. For any other, waking a thread would cost more.
      if (fs.fstatSync(this.#descriptor).nlink === 0) fs.close(this.#descriptor, () => {});
      else fs.closeSync(this.#descriptor);
    } catch {
      // A close error can be ignored, because all data that must survive was already synced.
    }
  }
}

function attempt<T>(what: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw failure(what, error);
  }
}

function failure(attempted: string, cause: unknown): QuorliteError {
  if (isOutOfRoom(cause)) {
    return new QuorliteError('disk-full', `Cannot ${attempted}: no space is left`, { cause });
  }
  return new QuorliteError('disk', `Cannot ${attempted}: ${messageOf(cause)}`, { cause });
}

/**
 * Bytes freed per step. On a file system mounted with `discard`, freeing blocks delays syncs of
 * other files, by about 0.3 s for 1 GB.
 */
const STEP_BYTES = 16_777_216;
const PAUSE_MS = 10;

const truncate = promisify(fs.ftruncate);
const close = promisify(fs.close);

/** Frees the queued files one at a time. */
const freeing = new Serial();

/**
 * Truncates a large unlinked file in steps in the background, then closes it. If the process exits
 * first, the operating system frees the rest.
 */
function freeSlowly(descriptor: number, bytes: number): void {
  queuedFiles++;
  freeing
    .run(() => free(descriptor, bytes))
    .finally(() => queuedFiles--)
    .catch(() => {
      // Safe to ignore: the file is already unlinked.
    });
}

async function free(descriptor: number, bytes: number): Promise<void> {
  try {
    for (let left = bytes - STEP_BYTES; left > 0; left -= STEP_BYTES) {
      await truncate(descriptor, left);
      await new Promise<void>((resolve) => SYSTEM_CLOCK.after(PAUSE_MS, resolve).unref());
    }
    await truncate(descriptor, 0);
  } finally {
    await close(descriptor);
  }
}
