/**
 * Knows which files may have stores that only the kernel has. FUSE is not told of `mmap`. But a
 * shared mapping can be written only if its file was opened with `O_RDWR`, and the kernel releases
 * that handle only when the mapping has ended and its pages are written. A store also needs a page
 * in the kernel's cache, which only a read or the write of a whole page puts there.
 */

import { hasBlocks } from './contents.ts';
import type { Inode } from './inode.ts';
import type { FileHandle, ThreadId } from './open-files.ts';
import type { InodeNumber, Message } from './protocol.ts';

/** A handle through which a stored file can be mapped for writing, and its opening thread. */
export interface MappableHandle {
  readonly handle: FileHandle;
  readonly ino: InodeNumber;
  readonly thread: ThreadId;
}

/** What the node must know to flush the mappings. */
export type MappingEvent =
  | ({ readonly kind: 'mappable' } & MappableHandle)
  | { readonly kind: 'unmappable'; readonly handle: FileHandle }
  /** The first pages of the file's mapping follow. */
  | { readonly kind: 'mapped'; readonly ino: InodeNumber };

interface WritableFile {
  readonly inode: Inode;
  readonly threads: Map<FileHandle, ThreadId>;
}

/** SQLite and LMDB change these files even to read, and rebuild them at each start. */
const LOCK_FILE = /-shm$|^lock\.mdb$|\.mdb-lock$/;

/** The files of one volume that are open for reading and writing. */
export class Mappings {
  /** The caller removes the events that it has passed on. */
  readonly events: MappingEvent[] = [];
  readonly #files = new Map<InodeNumber, WritableFile>();
  /** The files that may have pages in the kernel's cache. Pages outlast handles. */
  readonly #cached = new WeakSet<Inode>();
  /** Those of `#files` that can have stores which count. */
  readonly #mappable = new Set<InodeNumber>();
  /** Those of `#mappable` whose pages have come from a mapping. */
  readonly #mapped = new Set<InodeNumber>();

  /** Whether some open file is known to be written through a mapping. */
  get hasMapped(): boolean {
    return this.#mapped.size > 0;
  }

  /** Whether a file is open with `O_RDWR`, even if its stores do not count. */
  isOpen(ino: InodeNumber): boolean {
    return this.#files.has(ino);
  }

  isMappable(ino: InodeNumber): boolean {
    return this.#mappable.has(ino);
  }

  /** Whether a file is mappable, or a read would make it so. */
  needsFlusher(ino: InodeNumber): boolean {
    const file = this.#files.get(ino);
    return file !== undefined && keepsStores(file.inode);
  }

  /** Whether any file but `ino` is mappable. */
  hasOtherThan(ino: InodeNumber): boolean {
    return this.#mappable.size > Number(this.#mappable.has(ino));
  }

  /** A file was opened with `O_RDWR`. */
  onOpened(inode: Inode, { handle, thread }: Omit<MappableHandle, 'ino'>): void {
    const { ino } = inode;
    const file = this.#files.get(ino) ?? { inode, threads: new Map<FileHandle, ThreadId>() };
    this.#files.set(ino, file);
    file.threads.set(handle, thread);
    if (this.#mappable.has(ino)) this.events.push({ kind: 'mappable', handle, ino, thread });
    else this.#classify(ino);
  }

  onReleased({ ino, handle }: Omit<MappableHandle, 'thread'>): void {
    const file = this.#files.get(ino);
    if (file?.threads.delete(handle) !== true) return;
    if (this.#mappable.has(ino)) this.events.push({ kind: 'unmappable', handle });
    if (file.threads.size > 0) return;
    this.#files.delete(ino);
    this.#mappable.delete(ino);
    this.#mapped.delete(ino);
  }

  /** Call it before each reply that may give the kernel a whole page of a file. */
  onCached(inode: Inode): void {
    if (this.#cached.has(inode)) return;
    this.#cached.add(inode);
    this.#classify(inode.ino);
  }

  /** Call it before pages of a mapping are written. */
  beforePages(ino: InodeNumber): void {
    if (!this.#mappable.has(ino) || this.#mapped.has(ino)) return;
    this.#mapped.add(ino);
    this.events.push({ kind: 'mapped', ino });
  }

  /** Call it with each message. A file's size, links and home cannot change without one. */
  onMessage(message: Message): void {
    if (message.kind !== 'changes' || this.#files.size === 0) return;
    for (const change of message.changes) {
      if (change.kind === 'inode') this.#classify(change.inode.ino);
      if (change.kind === 'link' || change.kind === 'remove') this.#classify(change.ino);
    }
  }

  #classify(ino: InodeNumber): void {
    const file = this.#files.get(ino);
    if (file === undefined) return;
    const isMappable = this.#cached.has(file.inode) && keepsStores(file.inode);
    if (isMappable === this.#mappable.has(ino)) return;
    if (this.#mappable.delete(ino)) {
      this.#mapped.delete(ino);
      for (const handle of file.threads.keys()) this.events.push({ kind: 'unmappable', handle });
      return;
    }
    this.#mappable.add(ino);
    for (const [handle, thread] of file.threads)
      this.events.push({ kind: 'mappable', handle, ino, thread });
  }
}

/** Whether a store into the file is possible, and matters after a failover. */
function keepsStores(inode: Inode): boolean {
  const hasContent = hasBlocks(inode) && inode.links > 0 && inode.size > 0;
  return hasContent && !LOCK_FILE.test(inode.ownSlot.name);
}
