/**
 * Reads a file on which this process may hold locks. On POSIX, closing any descriptor of a file
 * cancels all of them, also those of other threads (https://www.sqlite.org/howtocorrupt.html,
 * section 2.2). So another process opens the file.
 *
 * That process is `cat`. `process.execPath` is not Node in a single executable or in Electron, and
 * a bundled client has no script to start.
 */

import childProcess, { type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import type { Socket } from 'node:net';
import { delimiter } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';

const PIECE_BYTES = 1_048_576;

/** Descriptors that could not be closed yet, because the process has another for the same file. */
const unclosed = new Set<number>();

/** Yields the bytes of the regular file at the absolute path `file`. */
export async function* readKeepingLocks(file: string): AsyncGenerator<Uint8Array, void> {
  // On Windows, a lock belongs to its handle. A child would have other descriptors in /dev/fd.
  const isOwn = process.platform === 'win32' || file.startsWith('/dev/fd/');
  const child = isOwn ? null : await startCat(file);
  if (child === null) return yield* readHere(file);
  const ending = Promise.all([text(child.stderr), once(child, 'close')]);
  // A reader that stops without closing this generator must not keep the process from exiting.
  const handles = [child, child.stderr as Socket];
  for (const handle of handles) handle.unref();
  try {
    yield* child.stdout;
    for (const handle of handles) handle.ref();
    const [complaint] = await ending;
    if (child.exitCode !== 0)
      throw new Error(complaint.trim() || `cat ended with ${child.signalCode ?? child.exitCode}`);
  } finally {
    child.kill();
  }
}

/** Returns null if the system has no `cat`, or this process may not start programs. */
async function startCat(file: string): Promise<ChildProcessWithoutNullStreams | null> {
  const PATH = ['/usr/bin', '/bin', process.env['PATH']].filter(Boolean).join(delimiter);
  try {
    const child = childProcess.spawn('cat', [file], { env: { PATH } });
    await once(child, 'spawn');
    return child;
  } catch {
    return null;
  }
}

/** As SQLite does with its own descriptors, this delays the close while a file has another. */
async function* readHere(file: string): AsyncGenerator<Uint8Array, void> {
  const descriptor = await promisify(fs.open)(file, 'r');
  try {
    for (;;) {
      const piece = Buffer.allocUnsafe(PIECE_BYTES);
      const { bytesRead } = await promisify(fs.read)(descriptor, piece, 0, piece.length, null);
      if (bytesRead === 0) return;
      yield piece.subarray(0, bytesRead);
    }
  } finally {
    unclosed.add(descriptor);
    closeUnshared();
  }
}

function closeUnshared(): void {
  const others = process.platform === 'win32' ? [] : otherDescriptors();
  if (others === null) return;
  const shared = new Set(others.map(identityOf));
  for (const descriptor of unclosed) {
    if (shared.has(identityOf(descriptor))) continue;
    unclosed.delete(descriptor);
    fs.closeSync(descriptor);
  }
}

/** Returns null if the system does not list the descriptors of this process. */
function otherDescriptors(): number[] | null {
  try {
    const all = fs.readdirSync('/dev/fd').map(Number);
    const isWhole = [...unclosed].every((descriptor) => all.includes(descriptor));
    return isWhole ? all.filter((descriptor) => !unclosed.has(descriptor)) : null;
  } catch {
    return null;
  }
}

/** Returns null for a descriptor that has been closed, such as that of the listing itself. */
function identityOf(descriptor: number): string | null {
  try {
    const { dev, ino } = fs.fstatSync(descriptor, { bigint: true });
    return `${dev} ${ino}`;
  } catch {
    return null;
  }
}
