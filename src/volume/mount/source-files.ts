/** Reads a folder that is to be moved in. Nothing here changes it. */

import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { setImmediate } from 'node:timers/promises';

import { QuorliteError } from '../../base/pure/errors.ts';
import { Input } from '../../base/system/input.ts';
import { parsePlaceholder } from '../../cluster/databases/placeholder.ts';
import { pinExactly, type PinnedFile, resolveTrusted } from '../../process/pinned-path.ts';
import { readUserFile } from '../../sqlite/load/user-file.ts';
import { MODE } from '../core/inode.ts';
import { type Attributes, PAGE_BYTES, PIECE_BYTES } from '../core/protocol.ts';
import {
  companionOf,
  frameBytesOf,
  isHot,
  isSqlite,
  usablePageCount,
} from '../core/sqlite-format.ts';
import type { Xattrs } from '../core/xattrs.ts';
import { attributesAt, systemPathOf } from '../fuse/disk-files.ts';
import { STREAM_BYTES_MIN } from '../tables/blob-writer.ts';
import { type ContentSize, INODE_BYTES } from '../tables/content-size.ts';
import { holeOf, isHole } from '../tables/holes.ts';
import { CHANGED, type SourceEntry } from '../tables/local-folder.ts';
import { bytesOfName, nameOfBytes } from '../tables/metadata-schema.ts';
import { holesOf } from './source-holes.ts';
import { StartReader } from './source-starts.ts';

/** A name in a folder. */
export interface FoundFile {
  readonly path: string;
  /** Where it is on the disk, without links. Open it through `pinExactly`. */
  readonly file: Buffer;
  readonly attributes: Attributes;
  readonly type: 'directory' | 'file' | 'other';
}

/** The same with its extended attributes. */
export interface ExtendedFile extends FoundFile {
  readonly xattrs: Xattrs;
}

/** What a fingerprint takes of the holes in files. */
export type HashedHoles = 'zeros' | 'lengths';

/** A directory that is being walked. Its texts have a character for each byte. */
interface OpenDirectory {
  readonly pinned: PinnedFile;
  /** What precedes a name on the way through `pinned`, and in the folder. */
  readonly pinnedPrefix: string;
  readonly prefix: string;
  /** The names that are left, the next one last. */
  names: string[];
}

/** Reading blocks the node for at most about this long at a time. */
const TURN_MS = 5;

/** Enough for the header of a SQLite file, and for a placeholder. */
const HEAD_BYTES = 512;

/** A file up to this size is read together with its head, so that it is opened only once. */
const SMALL_BYTES_MAX = 65_536;

let turnEndsAt = 0;

/** Yields `root` and all below it, in the order of their names. It enters no skipped directory. */
export async function* filesUnder(
  root: string,
  isSkipped: (found: FoundFile) => boolean,
): AsyncGenerator<FoundFile> {
  const top = nameOfBytes(Buffer.from(`${resolveTrusted(root)}/`));
  const open = [{ ...openDirectory(bytesOfName(`${top}.`), ''), names: [''] }];
  try {
    for (let parent = open.at(-1); parent !== undefined; parent = open.at(-1)) {
      const name = parent.names.pop();
      if (name === undefined) {
        open.pop()?.pinned[Symbol.dispose]();
        continue;
      }
      if (isTurnOver()) await nextTurn();
      const path = parent.prefix + name;
      const attributes = attributesAt(systemPathOf(parent.pinnedPrefix + name));
      const found = { path, file: bytesOfName(top + path), attributes, type: typeOf(attributes) };
      if (path !== '' && isSkipped(found)) continue;
      yield found;
      if (found.type !== 'directory') continue;
      const directory = openDirectory(found.file, path);
      open.push(directory);
      const names = await fs.promises.readdir(directory.pinned.path, 'latin1');
      directory.names = names.sort().reverse();
    }
  } finally {
    for (const { pinned } of open) pinned[Symbol.dispose]();
  }
}

function openDirectory(file: Buffer, path: string): OpenDirectory {
  const pinned = pinExactly(file);
  const prefix = path === '' ? '' : `${path}/`;
  return { pinned, pinnedPrefix: `${nameOfBytes(pinned.path)}/`, prefix, names: [] };
}

function typeOf({ mode }: Attributes): FoundFile['type'] {
  const bits = mode & MODE.type;
  return bits === MODE.file ? 'file' : bits === MODE.directory ? 'directory' : 'other';
}

/**
 * Hashes names and contents. Times, owners and empty directories do not count, because a copy of
 * the folder may differ in those. A copy may also have other holes, so nodes hash those as `zeros`.
 */
export class Fingerprint implements Disposable {
  readonly #hash = createHash('sha256');
  readonly #reader = new StartReader();
  readonly #holes: HashedHoles;

  constructor(holes: HashedHoles) {
    this.#holes = holes;
  }

  async add(found: FoundFile): Promise<void> {
    const { path, attributes, type } = found;
    if (type === 'directory') return;
    this.#hash.update(`${path}\0${attributes.size} ${attributes.target}\0`, 'latin1');
    if (type !== 'file') return;
    const start = readStart(this.#reader, found);
    if (start.length === attributes.size) return this.#addPiece(start);
    for await (const piece of readSparsely(found)) this.#addPiece(piece);
  }

  finish(): string {
    return this.#hash.digest('hex');
  }

  [Symbol.dispose](): void {
    this.#reader[Symbol.dispose]();
  }

  #addPiece(piece: Uint8Array): void {
    const isLength = this.#holes === 'lengths' && isHole(piece);
    this.#hash.update(isLength ? `hole ${piece.length}\0` : piece);
  }
}

/** Returns the `Fingerprint` of files. */
export async function fingerprintOf(
  files: AsyncIterable<FoundFile>,
  holes: HashedHoles,
): Promise<string> {
  using hash = new Fingerprint(holes);
  for await (const found of files) await hash.add(found);
  return hash.finish();
}

/** Returns all of a small file, or the head of a larger one. */
function readStart(reader: StartReader, { file, attributes: { size } }: FoundFile): Buffer {
  const start = reader.read(file, size <= SMALL_BYTES_MAX ? size : HEAD_BYTES);
  if (start === null) throw refusal(file, CHANGED);
  return start;
}

/** Yields the content of a regular file. Its holes are not read, and come from `holeOf`. */
async function* readSparsely({
  file,
  attributes: { size },
}: FoundFile): AsyncGenerator<Uint8Array, void> {
  let position = 0;
  for (const { start, stop } of [...(await holesOf(file, size)), { start: size, stop: size }]) {
    for await (const piece of readPieces(file, { start: position, stop: start }))
      yield holeIfZero(piece);
    for (let at = start; at < stop; at += PIECE_BYTES) {
      yield holeOf(Math.min(PIECE_BYTES, stop - at));
      if (isTurnOver()) await nextTurn();
    }
    position = stop;
  }
}

/** Like `readSparsely`, for a file whose first bytes are known. They may be all of it. */
async function* readAfter(found: FoundFile, start: Buffer): AsyncGenerator<Uint8Array, void> {
  if (start.length < found.attributes.size) yield* readSparsely(found);
  else if (start.length > 0) yield holeIfZero(start);
}

function holeIfZero(piece: Uint8Array): Uint8Array {
  const hole = holeOf(piece.length);
  return Buffer.compare(piece, hole) === 0 ? hole : piece;
}

/** Yields a part of a regular file, in pieces of `PIECE_BYTES` and a last one. */
async function* readPieces(
  file: Buffer,
  { start, stop }: { readonly start: number; readonly stop: number },
): AsyncGenerator<Uint8Array, void> {
  const descriptor = openRegular(file);
  try {
    for (let position = start; position < stop; position += PIECE_BYTES) {
      const piece = Buffer.allocUnsafe(Math.min(PIECE_BYTES, stop - position));
      if (fs.readSync(descriptor, piece, 0, piece.length, position) < piece.length)
        throw refusal(file, CHANGED);
      yield piece;
      if (isTurnOver()) await nextTurn();
    }
  } finally {
    fs.closeSync(descriptor);
  }
}

function openRegular(file: Buffer | string): number {
  using pinned = pinExactly(file);
  if (!fs.statSync(pinned.path).isFile()) throw refusal(file, CHANGED);
  return fs.openSync(pinned.path, 'r');
}

/**
 * Yields what is moved in of `files`. A SQLite file that can be a database takes its WAL along. One
 * with a hot journal stays bytes, until the application's own SQLite has rolled that back.
 */
export async function* entriesOf(files: AsyncIterable<ExtendedFile>): AsyncGenerator<SourceEntry> {
  const databases = new Set<string | undefined>();
  using reader = new StartReader();
  for await (const found of files) {
    const { path, file, attributes, xattrs, type } = found;
    if (type === 'file' && databases.has(companionOf(path)?.main)) continue;
    if (isTurnOver()) await nextTurn();
    const start = type === 'file' ? readStart(reader, found) : Buffer.alloc(0);
    const head = start.subarray(0, HEAD_BYTES);
    if (parsePlaceholder(head.toString()) !== null)
      throw refusal(
        file,
        'it stands for a database that this cluster does not have at that path. Check --data ' +
          'and --join, or move the file away',
      );
    const isDatabase = isSqlite(head) && (await canBeDatabase(found, head));
    if (isDatabase) databases.add(path);
    const read: SourceEntry['read'] = () =>
      isDatabase ? readWithWal(found) : readAfter(found, start);
    yield {
      path,
      attributes,
      xattrs,
      identity: type !== 'directory' && attributes.links > 1 ? identityOf(file) : null,
      isDatabase,
      isSqlite: isSqlite(head) && !isHot(headOf(`${file.toString()}-journal`)),
      read,
      readAgain: read,
    };
  }
}

/** Returns about what the files take in a volume. Holes and further hard links take nothing. */
export async function sizeOfFiles(files: AsyncIterable<FoundFile>): Promise<ContentSize> {
  const size = { blobBytes: 0, pageBytes: 0 };
  const linked = new Set<string>();
  for await (const { file, attributes, type } of files) {
    size.pageBytes += INODE_BYTES;
    const identity = type === 'file' && attributes.links > 1 ? identityOf(file) : null;
    if (type !== 'file' || (identity !== null && linked.has(identity))) continue;
    if (identity !== null) linked.add(identity);
    if (attributes.size < STREAM_BYTES_MIN || isSqlite(readHead(file)))
      size.pageBytes += attributes.size;
    else size.blobBytes += Math.min(attributes.size, fs.lstatSync(file).blocks * 512);
  }
  return size;
}

async function canBeDatabase(found: FoundFile, head: Uint8Array): Promise<boolean> {
  const { file, attributes } = found;
  const path = file.toString();
  if (!file.equals(Buffer.from(path)) || isHot(headOf(`${path}-journal`))) return false;
  const wal = headOf(`${path}-wal`);
  if (wal.length === 0) return usablePageCount(head) === attributes.size / PAGE_BYTES;
  if (frameBytesOf(wal) === null || attributes.links > 1) return false;
  let pageCount: number | null = null;
  let bytes = 0;
  for await (const piece of readWithWal(found)) {
    if (bytes === 0) pageCount = usablePageCount(piece);
    bytes += piece.length;
  }
  return pageCount === bytes / PAGE_BYTES;
}

async function* readWithWal(found: FoundFile): AsyncGenerator<Uint8Array, void> {
  const path = found.file.toString();
  if (headOf(`${path}-wal`).length === 0)
    return yield* readPieces(found.file, { start: 0, stop: found.attributes.size });
  const input = new Input(readUserFile(path, pinExactly));
  try {
    for (
      let piece = await input.take(PIECE_BYTES);
      piece.length > 0;
      piece = await input.take(PIECE_BYTES)
    )
      yield piece;
  } finally {
    await input.close();
  }
}

/** Returns the first bytes of a regular file, and none if there is no such file. */
function headOf(file: string): Buffer {
  // The name of a journal can also be too long to exist.
  return fs.existsSync(file) && fs.lstatSync(file).isFile() ? readHead(file) : Buffer.alloc(0);
}

function readHead(file: Buffer | string): Buffer {
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  const descriptor = openRegular(file);
  try {
    return head.subarray(0, fs.readSync(descriptor, head));
  } finally {
    fs.closeSync(descriptor);
  }
}

/** Returns a text that only the hard links of one file share. */
function identityOf(file: Buffer): string {
  const { dev, ino } = fs.lstatSync(file, { bigint: true });
  return `${dev}:${ino}`;
}

function isTurnOver(): boolean {
  return performance.now() >= turnEndsAt;
}

async function nextTurn(): Promise<void> {
  await setImmediate();
  turnEndsAt = performance.now() + TURN_MS;
}

function refusal(file: Buffer | string, reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot move ${file.toString()} in: ${reason}`);
}
