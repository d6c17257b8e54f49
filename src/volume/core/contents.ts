import { NO_BYTES } from '../../base/pure/bytes.ts';
import { CommitFinder } from './commit-finder.ts';
import type { VolumeContext } from './context.ts';
import { FileError, type Inode } from './inode.ts';
import type { ByteRange } from './ports.ts';
import { ask, PAGE_BYTES, PIECE_BYTES, type Seek, type Steps } from './protocol.ts';
import { HEADER_BYTES, isZero } from './sqlite-format.ts';

/** The first bytes of this many files stay in memory. Each write needs those of its file. */
const HEADS_MAX = 1024;

/**
 * The bytes of files, wherever they are: in the store's blocks, in a database, or in a scratch
 * file. Stored blocks have no local copy, because the kernel caches them.
 */
export class Contents {
  /** The files whose pages are a database. */
  readonly finders: Map<Inode, CommitFinder> = new Map();
  /** The files of which the store could not read a part. */
  readonly damaged: WeakSet<Inode> = new WeakSet();
  readonly #context: VolumeContext;
  readonly #heads = new Map<Inode, Uint8Array>();

  constructor(context: VolumeContext) {
    this.#context = context;
  }

  /** Finds the database of a file, and with that its size. Call it before any other method. */
  *attach(inode: Inode): Steps {
    if (inode.database === null || this.finders.has(inode)) return;
    const pageCount = yield* ask({ kind: 'page count', token: inode.database.token });
    if (pageCount === null) return yield* this.#context.outbox.notice(inode, 'missing database');
    inode.size = pageCount * PAGE_BYTES;
    this.finders.set(inode, new CommitFinder(this.#context, inode, pageCount));
  }

  /** Returns null for a file of plain bytes. @throws {FileError} if its database is missing */
  finderOf(inode: Inode): CommitFinder | null {
    if (inode.database === null) return null;
    const finder = this.finders.get(inode);
    if (finder === undefined) throw new FileError('EIO');
    return finder;
  }

  /**
   * Returns fewer bytes at the end of the file. They last until the next use of a scratch file.
   * Changes in the outbox must be sent first.
   */
  *read(inode: Inode, { position, length }: ByteRange): Steps<Uint8Array> {
    const finder = this.finderOf(inode);
    const range = { position, length: Math.min(length, inode.size - position) };
    if (range.length <= 0) return NO_BYTES;
    if (finder !== null) return yield* finder.main.read(range);
    if (inode.home !== 'store') return this.#context.scratch.view(inode.ino, range);
    const bytes = yield* ask({ kind: 'bytes', ino: inode.ino, ...range });
    if (bytes !== null) return bytes;
    this.damaged.add(inode);
    yield* this.#context.outbox.notice(inode, 'damaged');
    throw new FileError('EIO');
  }

  /** Returns the first `HEADER_BYTES` of a file, filled up with zeros. A write changes them. */
  *head(inode: Inode): Steps<Uint8Array> {
    const known = this.#heads.get(inode);
    if (known !== undefined) return known;
    const head = new Uint8Array(HEADER_BYTES);
    const reading = this.read(inode, { position: 0, length: HEADER_BYTES });
    const stored = yield* this.unlessDamaged(inode, reading);
    // A damaged file counts as a plain one, so that it can be moved, replaced and deleted.
    if (stored === null) return head;
    head.set(stored);
    const [oldest = inode] = this.#heads.keys();
    if (this.#heads.size === HEADS_MAX) this.#heads.delete(oldest);
    this.#heads.set(inode, head);
    return head;
  }

  /** Returns null if `steps` fail because they cannot read the file. */
  *unlessDamaged<T>(inode: Inode, steps: Steps<T>): Steps<T | null> {
    try {
      return yield* steps;
    } catch (error) {
      if (error instanceof FileError && this.damaged.has(inode)) return null;
      throw error;
    }
  }

  /** For a database, call `MainFile.beforeWrite` first. */
  write(inode: Inode, position: number, data: Uint8Array): void {
    const { outbox } = this.#context;
    const finder = this.finderOf(inode);
    if (finder !== null) finder.writeMain(position, data);
    else if (inode.home !== 'store') this.#writeLocal(inode, position, data);
    else outbox.add({ kind: 'write', ino: inode.ino, position, data });
    if (position < HEADER_BYTES)
      this.#heads.get(inode)?.set(data.subarray(0, HEADER_BYTES - position), position);
    this.#setSize(inode, Math.max(inode.size, position + data.length));
  }

  *resize(inode: Inode, size: number): Steps {
    const { outbox, scratch } = this.#context;
    const { ino, size: oldSize } = inode;
    const finder = this.finderOf(inode);
    if (finder !== null) yield* finder.main.resize(size);
    else if (inode.home !== 'store') scratch.resize(ino, size);
    else if (size < oldSize) outbox.add({ kind: 'cut', ino, size, oldSize });
    this.#heads.get(inode)?.fill(0, size);
    this.#setSize(inode, size);
  }

  /** @throws {FileError} unless the file may get this size */
  checkSize(inode: Inode, size: number): void {
    const { limits, usage } = this.#context;
    const growth = size - inode.size;
    if (growth <= 0) return;
    if (size > limits.fileBytes) throw new FileError(inode.database === null ? 'EFBIG' : 'ENOSPC');
    if (hasBlocks(inode) && usage.bytes + growth > limits.bytes) throw new FileError('ENOSPC');
  }

  /** Copies a file to the store's blocks, ahead of the outbox. No program sees them yet. */
  *copyToBlocks(inode: Inode): Steps {
    const { ino, size } = inode;
    for (let position = 0; position < size; position += PIECE_BYTES) {
      const data = yield* this.read(inode, { position, length: PIECE_BYTES });
      if (!isZero(data))
        yield { kind: 'changes', changes: [{ kind: 'write', ino, position, data }] };
    }
  }

  /** Copies a file from the store's blocks to its scratch file, from the byte `start` on. */
  *copyToScratch(inode: Inode, start: number): Steps {
    for (let position = start; position < inode.size; position += PIECE_BYTES) {
      const data = yield* this.read(inode, { position, length: PIECE_BYTES });
      this.#context.scratch.write(inode.ino, position, data);
    }
  }

  /** Deletes the content of a file where it is now. */
  discard(inode: Inode): void {
    const { outbox, scratch, usage } = this.#context;
    const { ino, size, database } = inode;
    this.#heads.delete(inode);
    if (hasBlocks(inode)) {
      if (size > 0) outbox.add({ kind: 'cut', ino, size: 0, oldSize: size });
      usage.bytes -= size;
    } else scratch.remove(ino);
    if (database === null) return;
    outbox.add({ kind: 'release', token: database.token });
    this.finders.delete(inode);
    inode.database = null;
    usage.databases--;
  }

  #writeLocal({ ino, size }: Inode, position: number, data: Uint8Array): void {
    const { scratch } = this.#context;
    try {
      scratch.write(ino, position, data);
    } catch (error) {
      // A part of a refused write must not lengthen an excluded file.
      if (error instanceof FileError) scratch.resize(ino, size);
      throw error;
    }
  }

  #setSize(inode: Inode, size: number): void {
    const { outbox, usage, nowNs } = this.#context;
    if (hasBlocks(inode)) {
      usage.bytes += size - inode.size;
      outbox.save(inode);
    }
    inode.size = size;
    inode.touch(nowNs());
  }
}

/** Whether the store keeps an inode's content as plain bytes. */
export function hasBlocks({ home, database }: Inode): boolean {
  return home === 'store' && database === null;
}

/**
 * Returns the position of the next data or hole. A file whose holes are not known is all data. That
 * includes one that may be mapped, because only the kernel knows of a store into a hole.
 *
 * @throws {FileError} `ENXIO` if there is none
 */
export function* seekIn(inode: Inode, seek: Seek, mayBeMapped: boolean): Steps<number> {
  const { ino, size } = inode;
  if (seek.position < 0 || seek.position >= size) throw new FileError('ENXIO');
  const found =
    hasBlocks(inode) && !mayBeMapped ? yield* ask({ kind: 'seek', ino, ...seek }) : null;
  if (seek.finds === 'hole') return Math.min(found ?? size, size);
  if (found !== null && found >= size) throw new FileError('ENXIO');
  return found ?? seek.position;
}
