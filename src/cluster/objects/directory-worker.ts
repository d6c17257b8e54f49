/**
 * The thread of a `DirectoryStore`. Its calls are synchronous on purpose: an asynchronous one that
 * hangs on a network drive would take a thread from the pool on which the node's own disk depends.
 */

import fs from 'node:fs';
import path from 'node:path';

import { makeDurableDirectory } from '../../base/disk/durable.ts';
import { syncDirectory } from '../../base/disk/sync-directory.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { isError } from '../../base/pure/realms.ts';
import { whileBusy } from '../../base/system/blocked-threads.ts';
import { checkMemory } from '../../base/system/memory-watch.ts';
import { checkNoJournal } from '../../base/system/save-file.ts';
import { workerParent } from '../../base/system/threads.ts';
import type { Creation, Range } from './object-store.ts';

/** What the thread does. All names are relative to the directory. */
export interface DirectoryCalls {
  has(name: string): boolean;
  get(name: string, range: Range | null): Uint8Array | null;
  /** Returns the files of a folder in batches, each joined by slashes, which are quick to send. */
  list(folder: string): string[];
  /** Leaves out the files that are gone. */
  sizes(names: readonly string[]): Map<string, number>;
  /** Appends to a file of `offset` bytes, and syncs it. At 0, creates the file and its folder. */
  append(name: string, offset: number, bytes: Uint8Array): void;
  rename(from: string, to: string): void;
  /** Unlike a rename, a link fails if its name is taken. */
  link(from: string, to: string): Creation;
  remove(name: string): void;
}

/** What the thread starts with. It sets `isBusy[0]` to 1 during each call. */
export interface DirectoryData {
  readonly root: string;
  readonly isBusy: Int32Array;
}

/** The answer to a call. */
export type DirectoryAnswer = { readonly result: unknown } | { readonly failure: string };

const NAMES_PER_BATCH = 1000;

/** A longer read sends the message `progress` after each piece, which renews its time limit. */
const READ_PIECE_BYTES = 1_048_576;

/** The errors of a file system without hard links. */
const NO_LINKS = new Set(['EPERM', 'ENOTSUP', 'ENOSYS', 'EISDIR']);

const { data, port } = workerParent<DirectoryData>();
const { root, isBusy } = data;

/** The files that `append` has begun. */
const unfinished = new Set<string>();

const CALLS: DirectoryCalls = {
  has: (name) => unlessAbsent(name, (file) => fs.statSync(file)) !== null,
  get: (name, range) => unlessAbsent(name, (file) => read(file, range)),
  list: (folder) => {
    const files = unlessAbsent(folder, (file) => fs.readdirSync(file)) ?? [];
    return Array.from({ length: Math.ceil(files.length / NAMES_PER_BATCH) }, (_, at) =>
      files.slice(at * NAMES_PER_BATCH, (at + 1) * NAMES_PER_BATCH).join('/'),
    );
  },
  sizes: (names) => {
    const sizes = new Map<string, number>();
    for (const name of names) {
      const stats = unlessAbsent(name, (file) => fs.statSync(file));
      if (stats !== null) sizes.set(name, stats.size);
    }
    return sizes;
  },
  append: (name, offset, bytes) => {
    if (offset === 0) makeFolder(path.dirname(name));
    unfinished.add(name);
    fs.appendFileSync(pathOf(name), bytes, { mode: 0o600, flush: true });
    // After a mount or a deletion, the file has only the last pieces.
    if (fs.statSync(pathOf(name)).size !== offset + bytes.length)
      throw new Error('the directory has changed while a file was written. Check its mount');
  },
  rename: (from, to) => {
    checkNoJournal(pathOf(to));
    fs.renameSync(pathOf(from), pathOf(to));
    syncDirectory(path.dirname(pathOf(to)));
  },
  link: (from, to) => {
    try {
      fs.linkSync(pathOf(from), pathOf(to));
    } catch (error) {
      if (codeOf(error) === 'EEXIST') return 'exists';
      if (NO_LINKS.has(codeOf(error))) return 'unsupported';
      throw error;
    }
    syncDirectory(path.dirname(pathOf(to)));
    return 'created';
  },
  remove: (name) => {
    unfinished.delete(name);
    unlessAbsent(name, (file) => fs.unlinkSync(file));
  },
};

// Null ends the thread.
port.on('message', (message: [keyof DirectoryCalls, unknown[]] | null) => {
  // This thread makes few objects, so V8 would seldom free the buffers of earlier calls.
  checkMemory();
  whileBusy(isBusy, () => {
    if (message === null) {
      for (const name of unfinished) answer('remove', [name]);
      port.close();
    } else port.postMessage(answer(...message));
  });
});

function answer(call: keyof DirectoryCalls, values: unknown[]): DirectoryAnswer {
  try {
    return { result: Reflect.apply(CALLS[call], CALLS, values) as unknown };
  } catch (error) {
    return { failure: messageOf(error) };
  }
}

function pathOf(name: string): string {
  return path.join(root, name);
}

function read(file: string, range: Range | null): Uint8Array {
  const descriptor = fs.openSync(file, 'r');
  try {
    const { offset, bytes } = range ?? { offset: 0, bytes: fs.fstatSync(descriptor).size };
    const piece = new Uint8Array(bytes);
    let filled = 0;
    // A network drive can return fewer bytes than the file has.
    while (filled < bytes) {
      if (filled >= READ_PIECE_BYTES) port.postMessage('progress');
      const wanted = Math.min(READ_PIECE_BYTES, bytes - filled);
      const count = fs.readSync(descriptor, piece, filled, wanted, offset + filled);
      if (count === 0) break;
      filled += count;
    }
    return filled === bytes ? piece : piece.slice(0, filled);
  } finally {
    fs.closeSync(descriptor);
  }
}

function makeFolder(folder: string): void {
  if (unlessAbsent(folder, (file) => fs.statSync(file)) !== null) return;
  makeDurableDirectory(pathOf(folder), 0o700);
}

/**
 * Calls `use` with the path of `name`, and returns null if that file is missing. A missing
 * directory, or a link without its target, may be a drive that is not mounted, and is an error.
 */
function unlessAbsent<T>(name: string, use: (file: string) => T): T | null {
  try {
    return use(pathOf(name));
  } catch (cause) {
    if (codeOf(cause) !== 'ENOENT') throw cause;
    if (!fs.existsSync(root)) throw new Error('the directory does not exist', { cause });
    const link = brokenLinkIn(name);
    if (link === null) return null;
    throw new Error(`the target of the link ${link} does not exist`, { cause });
  }
}

/** Returns the part of `name` that is a symbolic link without a target, or null. */
function brokenLinkIn(name: string): string | null {
  for (let part = path.join('.', name, '.'); part !== '.'; part = path.dirname(part)) {
    const file = path.resolve(pathOf(part));
    const isLink = fs.lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true;
    if (isLink && !fs.existsSync(file)) return part;
  }
  return null;
}

function codeOf(error: unknown): string {
  return isError(error) && 'code' in error ? String(error.code) : '';
}
