/**
 * The syncs of all code that writes files beside the `Disk` port. A file survives a power failure
 * once it was synced, and so was each directory above it that has a new name on its path.
 * `scripts/tidy/writers.ts` checks that no writer is forgotten.
 *
 * These functions take users' paths, and pass over what cannot be synced. Those of
 * `sync-directory.ts` fail instead, as the journal and the archive must.
 */

import childProcess from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';

/** Each sync can take 10 ms, so a larger tree is synced at once, with its whole file system. */
const SINGLE_SYNCS_MAX = 200;

/**
 * These errors say that no sync is possible: this user may not read the file, or it is a pipe or a
 * terminal, or its file system has no such sync. Windows gives EPERM or EISDIR for a directory.
 */
const CANNOT_SYNC: ReadonlySet<unknown> = new Set([
  'EACCES',
  'EPERM',
  'EISDIR',
  'EINVAL',
  'ENOTSUP',
]);

/** Windows syncs only what is open for writing. Elsewhere, a pipe must not block the process. */
const OPEN_FLAGS = process.platform === 'win32' ? fs.constants.O_RDWR : fs.constants.O_NONBLOCK;

/**
 * Syncs the content and attributes of a file, or the names and attributes of a directory. This
 * process loses its POSIX locks on the file.
 *
 * @throws the error of node:fs, as all functions here do
 */
export function syncPath(file: string | Buffer): void {
  try {
    const descriptor = fs.openSync(file, OPEN_FLAGS);
    try {
      fs.fsyncSync(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
  } catch (error) {
    throwUnlessImpossible(error);
  }
}

/** Makes it durable that `file` was created, renamed or deleted. */
export function syncName(file: string): void {
  syncPath(path.dirname(path.resolve(file)));
}

/** Makes a directory and its missing parents, durably. */
export function makeDurableDirectory(directory: string, mode = 0o777): void {
  if (isDirectory(directory)) return;
  const parent = path.dirname(directory);
  if (parent !== directory) makeDurableDirectory(parent, mode);
  try {
    // With `recursive`, Node reports a read-only file system and a used-up quota as `ENOENT`.
    fs.mkdirSync(directory, { mode });
  } catch (error) {
    // Another process may be making it too.
    if (!isDirectory(directory)) throw error;
  }
  syncPath(directory);
  syncPath(parent);
}

function isDirectory(file: string): boolean {
  return fs.statSync(file, { throwIfNoEntry: false })?.isDirectory() === true;
}

/** Syncs a directory, its name, and all below it, in the background. It follows no link below. */
export async function syncTree(root: string): Promise<void> {
  const top = Buffer.from(root);
  const isLarge = pathsFrom(top).drop(SINGLE_SYNCS_MAX).next().done !== true;
  if (isLarge && (await trySyncFileSystem(root))) return;
  for (const file of pathsFrom(top)) await syncPathSoon(file);
  await syncPathSoon(path.dirname(path.resolve(root)));
}

/** Like `syncPath`, in the background. */
export async function syncPathSoon(file: string | Buffer): Promise<void> {
  try {
    await using handle = await fs.promises.open(file, OPEN_FLAGS);
    await promisify(fs.fsync)(handle.fd);
  } catch (error) {
    throwUnlessImpossible(error);
  }
}

/** Node has no call for `syncfs`. Resolves with false if the program is missing or fails. */
function trySyncFileSystem(directory: string): Promise<boolean> {
  if (process.platform !== 'linux') return Promise.resolve(false);
  return new Promise((resolve) => {
    childProcess
      .spawn('/bin/sync', ['-f', path.resolve(directory)], { stdio: 'ignore' })
      .once('error', () => resolve(false))
      .once('exit', (code) => resolve(code === 0));
  });
}

/** Yields a directory, and the directories and regular files below it. Names need not be UTF-8. */
function* pathsFrom(directory: Buffer): Generator<Buffer> {
  yield directory;
  try {
    for (const name of fs.readdirSync(directory, 'buffer')) {
      const file = Buffer.concat([directory, Buffer.from('/'), name]);
      const found = fs.lstatSync(file);
      if (found.isDirectory()) yield* pathsFrom(file);
      else if (found.isFile()) yield file;
    }
  } catch (error) {
    throwUnlessImpossible(error);
  }
}

function throwUnlessImpossible(error: unknown): void {
  if (!CANNOT_SYNC.has((error as NodeJS.ErrnoException).code)) throw error;
}
