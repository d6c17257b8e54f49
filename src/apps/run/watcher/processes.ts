/** What /proc says about the processes of a command. Without /proc, a command has none. */

import fs from 'node:fs';
import { setImmediate } from 'node:timers/promises';

/** A file that a process can read and write. */
export interface OpenFile {
  readonly path: string;
  readonly isLocked: boolean;
}

/** Only the first descriptors of a process are read. A busy server has mostly sockets. */
const DESCRIPTORS_MAX = 4096;

/** The calls are synchronous, which costs far less. The event loop turns after this many. */
const CALLS_PER_TURN = 64;

/** An absolute path with one of SQLite's usual extensions, also in a flag or a URL. */
const DATABASE_PATH = /(?<=[\0=:])\/[^\0=:?]{1,4096}\.(?:db3?|sqlite3?)(?=[\0?])/g;

/** Returns the process `root`, the members of its session, and all their descendants. */
export async function processesOf(root: number): Promise<ReadonlySet<number>> {
  const all: { pid: number; parent: number }[] = [];
  const found = new Set([root]);
  for (const pid of list('/proc').map(Number).filter(Number.isInteger)) {
    const stat = read(`/proc/${pid}/stat`);
    const [, parent, , session] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (Number(session) === root) found.add(pid);
    all.push({ pid, parent: Number(parent) });
    if (all.length % CALLS_PER_TURN === 0) await setImmediate();
  }
  const children = Map.groupBy(all, ({ parent }) => parent);
  for (const parent of found) for (const { pid } of children.get(parent) ?? []) found.add(pid);
  return found;
}

/** Returns the files that a process has open for reading and writing. It touches none of them. */
export async function openFilesOf(pid: number): Promise<readonly OpenFile[]> {
  const files: OpenFile[] = [];
  for (const [at, descriptor] of list(`/proc/${pid}/fd`).slice(0, DESCRIPTORS_MAX).entries()) {
    if (at % CALLS_PER_TURN === 0) await setImmediate();
    const path = targetOf(`/proc/${pid}/fd/${descriptor}`);
    if (!path.startsWith('/')) continue;
    const info = read(`/proc/${pid}/fdinfo/${descriptor}`);
    // The flags are octal, and O_RDWR is 2.
    if (/^flags:\s+\d*2$/m.test(info)) files.push({ path, isLocked: info.includes('\nlock:') });
  }
  return files;
}

/** Returns the paths of databases in the arguments and the environment of a process. */
export function pathsNamedBy(pid: number): readonly string[] {
  return (read(`/proc/${pid}/cmdline`) + read(`/proc/${pid}/environ`)).match(DATABASE_PATH) ?? [];
}

function list(folder: string): readonly string[] {
  return unlessGone(() => fs.readdirSync(folder), []);
}

function read(file: string): string {
  return unlessGone(() => fs.readFileSync(file, 'utf8'), '');
}

function targetOf(link: string): string {
  return unlessGone(() => fs.readlinkSync(link), '');
}

/** A process can end at any moment, or belong to another user. */
function unlessGone<T>(call: () => T, nothing: T): T {
  try {
    return call();
  } catch {
    return nothing;
  }
}
