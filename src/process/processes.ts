/**
 * What /proc says about the processes of a command. Without /proc, a command has none. These calls
 * can block, so a node makes them only through `process-thread.ts`.
 */

import fs from 'node:fs';

/** A file that a process can read and write. */
export interface OpenFile {
  readonly path: string;
  readonly isLocked: boolean;
}

/** The databases that the processes of a command name, and the files that they have open. */
export interface CommandFiles {
  readonly named: readonly string[];
  readonly open: readonly OpenFile[];
}

/** What /proc/PID/status says. */
export interface ProcessStatus {
  readonly pid: number;
  readonly name: string;
  readonly parent: number;
  readonly session: number;
  readonly isZombie: boolean;
  /** Whether all its user ids are 0. */
  readonly isRoot: boolean;
  /** Whether it has got SIGKILL, and so runs no further instruction of its own. */
  readonly isKilled: boolean;
  /** Whether it is in a PID namespace below that of /proc. */
  readonly hasOwnPids: boolean;
}

/** What a file in /proc/PID/fdinfo says. The inode number of a closed descriptor is NaN. */
export interface DescriptorInfo {
  readonly path: string;
  readonly ino: number;
  readonly hasWriteLease: boolean;
}

/** Only the first descriptors of a process are read. A busy server has mostly sockets. */
const DESCRIPTORS_MAX = 4096;

/** A message names so many processes. */
const NAMES_MAX = 100;

/** The kernel's functions in which a caller waits. The file system itself waits in `fuse_dev`. */
const FUSE_WAIT = /^(?:request_wait_answer|_*fuse_(?!dev))/;

/** An absolute path with one of SQLite's usual extensions, also in a flag or a URL. */
const DATABASE_PATH = /(?<=[\0=:])\/[^\0=:?]{1,4096}\.(?:db3?|sqlite3?)(?=[\0?])/g;

/** Before Linux 5.14, only the line of a lock or a lease has a descriptor's inode number. */
const INODE = /^(?:ino:\s+|lock:.* \w+:\w+:)(\d+)/m;

/** A write lease on a file system without a block device, with its inode number. */
const WRITE_LEASE = / LEASE +(?:ACTIVE +WRITE|BREAKING +\w+) .* 00:\w+:(\d+) /g;

/** Returns the process `root`, the members of its session, and all their descendants. */
export function processesOf(root: number): ReadonlySet<number> {
  return withDescendants(allProcesses(), [root]);
}

/** Returns `roots`, their children, the members of the sessions that they lead, and so on. */
export function withDescendants(
  all: readonly ProcessStatus[],
  roots: readonly number[],
): ReadonlySet<number> {
  const found = new Set(roots);
  const children = Map.groupBy(all, ({ parent }) => parent);
  const sessions = Map.groupBy(all, ({ session }) => session);
  for (const one of found)
    for (const { pid } of [...(children.get(one) ?? []), ...(sessions.get(one) ?? [])])
      found.add(pid);
  return found;
}

/** Returns the files of the process `root`, and of those that belong to it. */
export function filesOfCommand(root: number): CommandFiles {
  const pids = [...processesOf(root)];
  return { named: pids.flatMap(pathsNamedBy), open: pids.flatMap(openFilesOf) };
}

/** Returns the ids and programs of processes, for a message. */
export function namesOf(processes: readonly Pick<ProcessStatus, 'pid' | 'name'>[]): string {
  const names = processes.slice(0, NAMES_MAX).map(({ pid, name }) => `${pid} (${name})`);
  if (processes.length > NAMES_MAX) names.push(`and ${processes.length - NAMES_MAX} more`);
  return names.join(', ');
}

/** Whether /proc exists, and has the process ids that this process can signal. */
export function hasProcessTable(): boolean {
  return targetOf('/proc/self') === String(process.pid);
}

/** Returns a file of a process, or '' if the process has ended. */
export function readProcess(pid: number, file: 'status' | 'statm' | 'limits'): string {
  return read(`/proc/${pid}/${file}`);
}

/** Returns the files that describe the descriptors of a process; see proc_pid_fdinfo(5). */
export function descriptorInfosOf(pid: number): string[] {
  const descriptors = list(`/proc/${pid}/fdinfo`).slice(0, DESCRIPTORS_MAX);
  return descriptors.map((descriptor) => `/proc/${pid}/fdinfo/${descriptor}`);
}

/** Reads one of those files. That can wait for a file system which the process uses. */
export function readDescriptorInfo(path: string): DescriptorInfo {
  const text = read(path);
  return { path, ino: Number(INODE.exec(text)?.[1]), hasWriteLease: leasedIn(text).length > 0 };
}

/** Returns the inode numbers with a write lease. It takes 10 ms, but waits for no file system. */
export function leasedInodes(): number[] {
  return leasedIn(read('/proc/locks'));
}

/** Returns all processes that this user can see. */
export function allProcesses(): readonly ProcessStatus[] {
  return list('/proc').map(Number).filter(Number.isInteger).map(statusOf);
}

/** Returns the threads of a process that wait for an answer from any FUSE file system. */
export function threadsInFuseCalls(pid: number): number[] {
  return list(`/proc/${pid}/task`)
    .filter((thread) => FUSE_WAIT.test(read(`/proc/${pid}/task/${thread}/wchan`)))
    .map(Number);
}

/** Reads `status`, because `stat` would wait for any process that hangs in starting a program. */
export function statusOf(pid: number): ProcessStatus {
  const text = readProcess(pid, 'status');
  return {
    pid,
    parent: Number(/\nPPid:\s(\d+)/.exec(text)?.[1]),
    name: (/^Name:\s(.*)/.exec(text)?.[1] ?? '').replaceAll(/\p{C}/gu, '?'),
    // SIGKILL is the ninth bit of the mask.
    isKilled: /\nShdPnd:\s\w*[13579bdf]\w\w\n/.test(text),
    isRoot: text.includes('\nUid:\t0\t0\t0\t0\n'),
    hasOwnPids: /\nNSpid:\t\d+\t/.test(text),
    session: Number(/\nNSsid:\s(\d+)/.exec(text)?.[1]),
    // The state is that of the first thread, which others may outlive.
    isZombie: text.includes('\nState:\tZ') && text.includes('\nThreads:\t1\n'),
  };
}

/** Returns the files that a process has open for reading and writing. It touches none of them. */
function openFilesOf(pid: number): readonly OpenFile[] {
  const files: OpenFile[] = [];
  for (const descriptor of list(`/proc/${pid}/fd`).slice(0, DESCRIPTORS_MAX)) {
    const path = targetOf(`/proc/${pid}/fd/${descriptor}`);
    if (!path.startsWith('/')) continue;
    const info = read(`/proc/${pid}/fdinfo/${descriptor}`);
    // The flags are octal, and O_RDWR is 2.
    if (/^flags:\s+\d*2$/m.test(info)) files.push({ path, isLocked: info.includes('\nlock:') });
  }
  return files;
}

/** Returns the paths of databases in the arguments and the environment of a process. */
function pathsNamedBy(pid: number): readonly string[] {
  return (read(`/proc/${pid}/cmdline`) + read(`/proc/${pid}/environ`)).match(DATABASE_PATH) ?? [];
}

function leasedIn(locks: string): number[] {
  return Array.from(locks.matchAll(WRITE_LEASE), (match) => Number(match[1]));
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
