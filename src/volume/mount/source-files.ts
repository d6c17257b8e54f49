/** Reads a folder that is to be moved in. Nothing here changes it. */

import fs from 'node:fs';
import { posix } from 'node:path';
import { setImmediate } from 'node:timers/promises';

import { QuorliteError } from '../../base/pure/errors.ts';
import { Input } from '../../base/system/input.ts';
import { parsePlaceholder } from '../../cluster/databases/placeholder.ts';
import { pinExactly, resolveTrusted } from '../../process/pinned-path.ts';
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
import { attributesAt, pathUnder } from '../fuse/disk-files.ts';
import { STREAM_BYTES_MIN } from '../tables/blob-writer.ts';
import { type ContentSize, INODE_BYTES } from '../tables/content-size.ts';
import { holeOf } from '../tables/holes.ts';
import type { SourceEntry } from '../tables/local-folder.ts';
import { holesOf } from './source-holes.ts';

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

/** Reading blocks the node for at most about this long at a time. */
const TURN_MS = 5;

/** Enough for the header of a SQLite file, and for a placeholder. */
const HEAD_BYTES = 512;

const CHANGED = 'it has changed while it was read. Stop the programs that use it';

let turnEndsAt = 0;

/** Yields `path` and all below it, in the order of their names. It enters no skipped directory. */
export async function* filesUnder(
  root: string,
  isSkipped: (found: FoundFile) => boolean,
  path = '',
): AsyncGenerator<FoundFile> {
  const real = resolveTrusted(root);
  using parent = pinExactly(pathUnder(real, posix.dirname(path)));
  yield* walk({ root: real, isSkipped }, parent.path, path);
}

async function* walk(
  tree: { readonly root: string; readonly isSkipped: (found: FoundFile) => boolean },
  parent: Buffer,
  path: string,
): AsyncGenerator<FoundFile> {
  const file = pathUnder(tree.root, path);
  const attributes = attributesAt(pathUnder(parent, posix.basename(path)));
  const bits = attributes.mode & MODE.type;
  const type = bits === MODE.file ? 'file' : bits === MODE.directory ? 'directory' : 'other';
  const found = { path, file, attributes, type } as const;
  if (path !== '' && tree.isSkipped(found)) return;
  await takeTurns();
  yield found;
  if (type !== 'directory') return;
  using directory = pinExactly(file);
  for (const name of (await fs.promises.readdir(directory.path, 'latin1')).sort())
    yield* walk(tree, directory.path, path === '' ? name : `${path}/${name}`);
}

/** Yields the content of a regular file. Its holes are not read, and come from `holeOf`. */
export async function* readSparsely({
  file,
  attributes: { size },
}: FoundFile): AsyncGenerator<Uint8Array, void> {
  using pinned = pinExactly(file);
  const holes = (await holesOf(pinned.path)).filter(({ stop }) => stop <= size);
  let position = 0;
  for (const { start, stop } of [...holes, { start: size, stop: size }]) {
    for await (const piece of readPieces(file, { start: position, stop: start })) {
      const hole = holeOf(piece.length);
      yield Buffer.compare(piece, hole) === 0 ? hole : piece;
    }
    for (let at = start; at < stop; at += PIECE_BYTES) {
      yield holeOf(Math.min(PIECE_BYTES, stop - at));
      await takeTurns();
    }
    position = stop;
  }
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
      await takeTurns();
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
  for await (const found of files) {
    const { path, file, attributes, xattrs, type } = found;
    if (type === 'file' && databases.has(companionOf(path)?.main)) continue;
    const head = type === 'file' ? readHead(file) : Buffer.alloc(0);
    if (parsePlaceholder(head.toString()) !== null)
      throw refusal(
        file,
        'it stands for a database that this cluster does not have at that path. Check --data ' +
          'and --join, or move the file away',
      );
    const isDatabase = isSqlite(head) && (await canBeDatabase(found, head));
    if (isDatabase) databases.add(path);
    yield {
      path,
      attributes,
      xattrs,
      identity: type !== 'directory' && attributes.links > 1 ? identityOf(file) : null,
      isDatabase,
      isSqlite: isSqlite(head) && !isHot(headOf(`${file.toString()}-journal`)),
      read: () => (isDatabase ? readWithWal(found) : readSparsely(found)),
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

async function takeTurns(): Promise<void> {
  if (performance.now() < turnEndsAt) return;
  await setImmediate();
  turnEndsAt = performance.now() + TURN_MS;
}

function refusal(file: Buffer | string, reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot move ${file.toString()} in: ${reason}`);
}
