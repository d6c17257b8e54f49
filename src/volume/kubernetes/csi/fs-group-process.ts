// Gives the files of a volume to a pod's `fsGroup`, with the rights that kubelet would give. The
// last two arguments are the folder and the group. This is a process of its own, because the node
// must not wait for its own mount.
//
// - The top folder says whether the work is done, so it changes last. An interrupted run begins
//   again, and skips the files that are right.
// - Another pod may replace any name by a link meanwhile. So each name is opened without following
//   it, relative to its directory's descriptor, and is changed through its own descriptor.

import { writeSync } from 'node:fs';
import fs from 'node:fs/promises';

import { messageOf } from '../../../base/pure/errors.ts';
import { nullIf } from '../../../base/system/failures.ts';
import { O_PATH } from '../../../base/system/open-flags.ts';

const SET_GROUP_ID = 0o2000;
const SET_ID_BITS = 0o6000;
const FILE_BITS = 0o660;
const DIRECTORY_BITS = SET_GROUP_ID | 0o770;
const MODE_BITS = 0o7777;

const top = String(process.argv.at(-2));
const group = Number(process.argv.at(-1));

/** Each change waits for a majority, and those that wait together share a transaction. */
let idleThreads = Number(process.env['UV_THREADPOOL_SIZE']);

changeVolume().catch(fail);

async function changeVolume(): Promise<void> {
  await using folder = await fs.open(top, O_PATH);
  const { gid, mode, dev } = await folder.stat();
  if (gid === group && (mode & DIRECTORY_BITS) === DIRECTORY_BITS) return;
  // After an interruption, the volume must not look finished for its earlier group.
  await fs.chmod(pathOf(folder), mode & MODE_BITS & ~SET_GROUP_ID);
  await changeTree(folder, dev);
}

async function changeTree(file: fs.FileHandle, device: number): Promise<void> {
  const found = await file.stat();
  if (found.dev !== device) return;
  if (found.isDirectory()) await changeEntries(file, device);
  // The path of a link's descriptor leads to the link itself.
  if (found.gid !== group) await fs.chown(pathOf(file), -1, group);
  const bits = found.isDirectory() ? DIRECTORY_BITS : FILE_BITS;
  // A change of the group clears the set-ID bits, which kubelet keeps.
  const hasLostBits = found.gid !== group && (found.mode & SET_ID_BITS) !== 0;
  const isRight = (found.mode & bits) === bits && !hasLostBits;
  if (found.isSymbolicLink() || isRight) return;
  await fs.chmod(pathOf(file), (found.mode & MODE_BITS) | bits);
}

async function changeEntries(directory: fs.FileHandle, device: number): Promise<void> {
  const running = new Set<Promise<void>>();
  // A name need not be UTF-8.
  for await (const { name } of await fs.opendir(pathOf(directory), { encoding: 'latin1' })) {
    const path = Buffer.from(`${pathOf(directory)}/${name}`, 'latin1');
    const changed = changeEntry(path, device).catch(nullIf(isDeleted)).catch(fail);
    if (idleThreads === 0) {
      await changed;
      continue;
    }
    idleThreads--;
    const finished = changed.then(() => {
      idleThreads++;
      running.delete(finished);
    });
    running.add(finished);
  }
  await Promise.all(running);
}

async function changeEntry(path: Buffer, device: number): Promise<void> {
  await using file = await fs.open(path, O_PATH | fs.constants.O_NOFOLLOW);
  await changeTree(file, device);
}

function pathOf({ fd }: fs.FileHandle): string {
  return `/proc/self/fd/${fd}`;
}

function isDeleted(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}

/** A normal exit would wait for the threads, whose calls may hang. */
function fail(error: unknown): void {
  writeSync(2, `${messageOf(error)}\n`);
  process.kill(process.pid, 'SIGKILL');
}
