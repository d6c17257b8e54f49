import { assert } from '../pure/assert.ts';
import type { Clock } from '../pure/clock.ts';
import { QuorliteError } from '../pure/errors.ts';
import { isBytes } from '../pure/realms.ts';
import type { SpooledBytes } from '../pure/spooled.ts';
import type { Disk, DiskFile, SyncDone } from './disk.ts';
import { fileBytes } from './free-space.ts';
import { parentOf } from './replace-file.ts';
import { Spool } from './spool.ts';

const BLOCK_BYTES = 65_536;

/** Further changed blocks go to a temporary file. */
const MEMORY_BLOCKS_MAX = 512;

/** A file as the overlay shows it. */
interface OverlayFile {
  /** The real file that has the unchanged blocks, or null. */
  readonly source: string | null;
  /** From here on, the source was cut off. */
  sourceEnd: number;
  size: number;
  readonly blocks: Map<number, Uint8Array | SpooledBytes>;
  names: number;
  handles: number;
}

/**
 * Shows the files of a disk, and keeps all changes to itself until it is disposed. So code that
 * repairs what a crash has left can read a directory without altering it. Unlike a real disk, it
 * renames no directory, and does not check that a removed one is empty.
 */
export class OverlayDisk implements Disk, Disposable {
  readonly #base: Disk;
  readonly #clock: Clock;
  readonly #spool: Spool;
  /** The paths that were opened or changed. Null stands for a removed one. */
  readonly #paths = new Map<string, OverlayFile | 'directory' | null>();
  /** Those paths, by their directories. */
  readonly #children = new Map<string, Set<string>>();
  /** The blocks in memory, oldest first. */
  readonly #inMemory = new Map<Uint8Array, readonly [OverlayFile, number]>();

  /** The names of the temporary files on `base` begin with `scratchPrefix`. */
  constructor(base: Disk, clock: Clock, scratchPrefix: string) {
    this.#base = base;
    this.#clock = clock;
    this.#spool = new Spool(base, scratchPrefix);
  }

  open(path: string, mode: 'create' | 'existing'): DiskFile {
    if (mode === 'create') this.#addName(path, newFile(null, 0));
    const file = this.#fileAt(path);
    const source = file.source === null ? null : this.#base.open(file.source, 'existing');
    let isOpen = true;
    file.handles++;
    return {
      size: () => file.size,
      read: (into, position) => read({ file, source }, into, position),
      write: (bytes, position) => this.#write({ file, source }, bytes, position),
      truncate: (length) => this.#truncate({ file, source }, length),
      sync: () => {},
      syncSoon: (done) => this.#clock.defer(() => done(null)),
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        source?.close();
        file.handles--;
        this.#freeIfUnused(file);
      },
    };
  }

  exists(path: string): boolean {
    const known = this.#paths.get(path);
    return known === undefined ? this.#base.exists(path) : known !== null;
  }

  list(directory: string): string[] {
    if (!this.exists(directory))
      throw new QuorliteError('disk', `Cannot list ${directory}: it is missing`);
    const isMade = this.#paths.get(directory) === 'directory';
    const names = new Set(isMade ? [] : this.#base.list(directory));
    for (const path of this.#children.get(directory) ?? []) {
      const name = path.slice(directory.length + 1);
      if (this.#paths.get(path) === null) names.delete(name);
      else names.add(name);
    }
    return [...names].sort();
  }

  makeDirectory(path: string): void {
    if (this.exists(path)) return;
    this.makeDirectory(parentOf(path));
    this.#set(path, 'directory');
  }

  readAll(path: string): Uint8Array {
    const file = this.open(path, 'existing');
    try {
      const bytes = new Uint8Array(file.size());
      file.read(bytes, 0);
      return bytes;
    } finally {
      file.close();
    }
  }

  rename(from: string, to: string): void {
    const file = this.#fileAt(from);
    // As in rename(2), two names of one file both stay.
    if (this.#paths.get(to) === file) return;
    if (this.exists(to)) this.remove(to);
    this.#addName(to, file);
    this.remove(from);
  }

  link(from: string, to: string): void {
    this.#addName(to, this.#fileAt(from));
  }

  remove(path: string): void {
    if (!this.exists(path)) throw new QuorliteError('disk', `Cannot remove ${path}: it is missing`);
    const known = this.#paths.get(path) ?? null;
    this.#set(path, null);
    if (known === null || known === 'directory') return;
    known.names--;
    this.#freeIfUnused(known);
  }

  syncDirectory(): void {}

  syncDirectorySoon(_directory: string, done: SyncDone): void {
    this.#clock.defer(() => done(null));
  }

  freeBytes(path: string): number {
    return this.#base.exists(path) ? this.#base.freeBytes(path) : this.freeBytes(parentOf(path));
  }

  [Symbol.dispose](): void {
    this.#spool[Symbol.dispose]();
  }

  #set(path: string, known: OverlayFile | 'directory' | null): void {
    const siblings = this.#children.get(parentOf(path)) ?? new Set();
    this.#children.set(parentOf(path), siblings.add(path));
    this.#paths.set(path, known);
  }

  #fileAt(path: string): OverlayFile {
    if (!this.#paths.has(path) && this.#base.exists(path))
      this.#set(path, { ...newFile(path, fileBytes(this.#base, path)), names: 1 });
    const known = this.#paths.get(path) ?? null;
    if (known !== null && known !== 'directory') return known;
    throw new QuorliteError('disk', `Cannot open ${path}: there is no such file`);
  }

  #addName(path: string, file: OverlayFile): void {
    if (this.exists(path)) throw new QuorliteError('disk', `Cannot create ${path}: it exists`);
    if (!this.exists(parentOf(path)))
      throw new QuorliteError('disk', `Cannot create ${path}: its directory is missing`);
    file.names++;
    this.#set(path, file);
  }

  #write(opened: OpenedFile, bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return;
    for (const { number, start, done, length } of piecesOf(position, bytes.length))
      this.#editable(opened, number).set(bytes.subarray(done, done + length), start);
    opened.file.size = Math.max(opened.file.size, position + bytes.length);
  }

  #truncate(opened: OpenedFile, length: number): void {
    const { file } = opened;
    const start = length % BLOCK_BYTES;
    if (start > 0) this.#editable(opened, Math.floor(length / BLOCK_BYTES)).fill(0, start);
    this.#freeBlocks(file, Math.ceil(length / BLOCK_BYTES));
    file.size = length;
    file.sourceEnd = Math.min(file.sourceEnd, length);
  }

  /** Returns a block in memory, and moves the oldest other one to the temporary file. */
  #editable({ file, source }: OpenedFile, number: number): Uint8Array {
    const stored = file.blocks.get(number);
    if (isBytes(stored)) return stored;
    const block = stored?.read() ?? new Uint8Array(BLOCK_BYTES);
    if (stored === undefined) readSource({ file, source }, block, number * BLOCK_BYTES);
    else stored.release();
    file.blocks.set(number, block);
    this.#inMemory.set(block, [file, number]);
    for (const [oldest, [owner, at]] of this.#inMemory) {
      if (this.#inMemory.size <= MEMORY_BLOCKS_MAX) break;
      owner.blocks.set(at, this.#spool.add(oldest));
      this.#inMemory.delete(oldest);
    }
    return block;
  }

  #freeIfUnused(file: OverlayFile): void {
    assert(file.names >= 0, () => `${file.source} has lost a name twice`);
    if (file.names + file.handles === 0) this.#freeBlocks(file, 0);
  }

  #freeBlocks(file: OverlayFile, first: number): void {
    for (const [number, block] of file.blocks) {
      if (number < first) continue;
      if (isBytes(block)) this.#inMemory.delete(block);
      else block.release();
      file.blocks.delete(number);
    }
  }
}

interface OpenedFile {
  readonly file: OverlayFile;
  readonly source: DiskFile | null;
}

/** The part of a read or a write that lies in one block, after `done` earlier bytes. */
type Piece = Readonly<Record<'number' | 'start' | 'done' | 'length', number>>;

function newFile(source: string | null, size: number): OverlayFile {
  return { source, sourceEnd: Infinity, size, blocks: new Map(), names: 0, handles: 0 };
}

function read({ file, source }: OpenedFile, into: Uint8Array, position: number): number {
  if (source !== null && file.blocks.size === 0)
    return readSource({ file, source }, into, position);
  const total = Math.max(0, Math.min(into.length, file.size - position));
  for (const { number, start, done, length } of piecesOf(position, total)) {
    const target = into.subarray(done, done + length);
    const stored = file.blocks.get(number);
    if (stored === undefined) target.fill(0, readSource({ file, source }, target, position + done));
    else target.set((isBytes(stored) ? stored : stored.read()).subarray(start, start + length));
  }
  return total;
}

function readSource({ file, source }: OpenedFile, into: Uint8Array, position: number): number {
  const length = Math.max(0, Math.min(into.length, file.sourceEnd - position));
  return source?.read(into.subarray(0, length), position) ?? 0;
}

function* piecesOf(position: number, total: number): Generator<Piece> {
  for (let done = 0; done < total;) {
    const start = (position + done) % BLOCK_BYTES;
    const length = Math.min(total - done, BLOCK_BYTES - start);
    yield { number: Math.floor((position + done) / BLOCK_BYTES), start, done, length };
    done += length;
  }
}
