/** Starts and measures the processes of a benchmark. */

import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { must } from '../../src/base/pure/assert.ts';
import { run } from '../../test/fault/isolated.ts';
import { readCpuMicroseconds } from '../cpu.ts';

const INSIDE = 'QUORLITE_BENCH_ISOLATED';

/** Three idle nodes use less CPU time than this in a second. */
const QUIET = { cpuSeconds: 0.1, secondsMax: 60 };

/**
 * Runs this program again with its own mounts, network, process ids and temporary folder, which all
 * end with it. Returns only there.
 */
export function isolate(): void {
  if (INSIDE in process.env) return void run('ip', 'link', 'set', 'lo', 'up');
  const TMPDIR = fs.mkdtempSync(join(tmpdir(), 'quorlite-bench-'));
  const env = { ...process.env, TMPDIR, [INSIDE]: '1', QUORLITE_TEST_BUILT: '1' };
  const flags = ['--net', '--pid', '--mount-proc', '--kill-child'];
  // The shell collects orphans. Ctrl-C ends the namespace, and this process then cleans up.
  process.on('SIGINT', () => {});
  const words = [...flags, 'sh', '-c', '"$@"; exit $?', 'sh', ...process.argv];
  const { status, error } = spawnSync('unshare', words, { env, stdio: 'inherit' });
  fs.rmSync(TMPDIR, { recursive: true });
  if (error !== undefined) throw error;
  process.exit(status ?? 1);
}

/** Makes a directory that lasts until `stack` is disposed. */
export function temporaryDirectory(stack: AsyncDisposableStack): string {
  return stack.use(fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-bench-'))).path;
}

/** Returns the CPU time of a process in microseconds. */
export function cpuOf(pid: number): number {
  return must(readCpuMicroseconds(pid), () => `The process ${pid} has ended`);
}

/** After `isolate`: returns the CPU seconds of all other processes, ended ones included. */
export function cpuOfNamespace(): number {
  let ticks = 0;
  for (const pid of fs.readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const stat = readStat(pid);
    // utime, stime, cutime and cstime; see proc_pid_stat(5).
    const times = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11, 15)
      .map(Number);
    ticks += sum(pid === process.pid ? times.slice(2) : times);
  }
  return ticks / 100;
}

/** After `isolate`: waits until all processes have finished their work in the background. */
export async function untilQuiet(): Promise<void> {
  for (let seconds = 0; seconds < QUIET.secondsMax; seconds++) {
    const before = cpuOfNamespace();
    await delay(1000);
    if (cpuOfNamespace() - before < QUIET.cpuSeconds) return;
  }
  console.error(`The processes are still busy after ${QUIET.secondsMax} s`);
}

/** Returns how many bytes a process has caused to be written to disks. */
export function writtenBytesOf(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(fs.readFileSync(`/proc/${pid}/io`, 'latin1'))?.[1]);
}

/** Returns the children of a process's main thread. */
export function childrenOf(pid: number): number[] {
  const children = fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1');
  return children.split(' ').filter(Boolean).map(Number);
}

/** Returns the process that has mounted a node's volumes. */
export function mountProcessOf(node: number): number {
  const isMount = (pid: number): boolean =>
    /\/mount(?:-process)?\.[jt]s\0/.test(fs.readFileSync(`/proc/${pid}/cmdline`, 'latin1'));
  return must(childrenOf(node).find(isMount), () => 'The node has no mount');
}

/** Signals those of the processes that still exist. */
export function signalAll(pids: ReadonlySet<number>, signal: NodeJS.Signals): void {
  for (const pid of pids)
    try {
      process.kill(pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
}

/** Adds numbers up. */
export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** Returns nothing for a process that has just ended. */
function readStat(pid: number): string {
  try {
    return fs.readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes(String((error as NodeJS.ErrnoException).code))) return '';
    throw error;
  }
}
