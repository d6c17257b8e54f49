/** Measures a machine from outside. Processes and files can vanish meanwhile. */
import fs from 'node:fs';
import { join } from 'node:path';

import { readCpuMicroseconds } from '../../../bench/cpu.ts';
import { sum } from '../../../bench/volume/processes.ts';
import type { Readings } from './recording.ts';

const MIB = 1024 * 1024;
const BLOCK_BYTES = 512;
/** The folders of a data directory that are measured apart. `volumes` has the scratch files. */
const DISK_KINDS = ['journal', 'history', 'databases', 'blobs', 'volumes', 'snapshots'];

/** Returns the processes in a network namespace, which is given as in `/proc/PID/ns/net`. */
export function processesIn(network: string): number[] {
  const pids = fs.readdirSync('/proc').map(Number).filter(Number.isInteger);
  return pids.filter((pid) => unlessGone(() => fs.readlinkSync(`/proc/${pid}/ns/net`)) === network);
}

/** Measures the `node`, its `mounts`, the mount `commands`, and all `others` but the writer. */
export function readProcesses(pids: readonly number[]): Readings {
  const readings: Readings = {};
  for (const pid of pids) {
    unlessGone(() => {
      const role = roleOf(fs.readFileSync(`/proc/${pid}/cmdline`, 'latin1'));
      if (role !== 'writer') add(readings, role, readProcess(pid));
    });
  }
  return readings;
}

/** Measures the allocated space and the number of files in a data directory. */
export function readDisk(directory: string): Readings {
  const readings: Readings = {};
  const visit = (path: string, kind: string): void => {
    unlessGone(() => {
      const stats = fs.lstatSync(path);
      add(readings, kind, { diskMib: (stats.blocks * BLOCK_BYTES) / MIB, files: 1 });
      if (!stats.isDirectory()) return;
      for (const name of fs.readdirSync(path)) visit(join(path, name), kind);
    });
  };
  for (const name of fs.readdirSync(directory))
    visit(join(directory, name), DISK_KINDS.includes(name) ? name : 'rest');
  return readings;
}

/** Returns the sum of each metric's series, the number of series, and the problems by kind. */
export function readMetrics(text: string): Readings {
  const readings: Readings = {};
  for (const [, name = '', labels = '', value] of text.matchAll(/^(\w+)(\{.*\})? (\S+)$/gm)) {
    add(readings, 'node', { series: 1 });
    if (name.endsWith('_bucket')) continue;
    add(readings, 'metric', { [name]: Number(value) });
    if (name === 'quorlite_problems' && Number(value) > 0)
      add(readings, 'problem', { [String(/kind="(.*?)"/.exec(labels)?.[1])]: Number(value) });
  }
  return readings;
}

/** Returns null if the process or file that `act` uses does not exist. */
export function unlessGone<T>(act: () => T): T | null {
  try {
    return act();
  } catch (error) {
    // The files of an exiting process give EACCES.
    const code = String((error as NodeJS.ErrnoException).code);
    if (['ENOENT', 'ESRCH', 'EACCES'].includes(code)) return null;
    throw error;
  }
}

function roleOf(commandLine: string): string {
  if (commandLine.includes('writer-main.ts')) return 'writer';
  if (commandLine.includes('\0serve\0')) return 'node';
  if (commandLine.includes('\0volume\0mount\0')) return 'commands';
  return /\/mount(?:-process)?\.js\0/.test(commandLine) ? 'mounts' : 'others';
}

function readProcess(pid: number): Readings {
  const read = (name: string): string => fs.readFileSync(`/proc/${pid}/${name}`, 'latin1');
  const text = read('status') + read('io');
  // An exiting process has no fields for memory.
  const field = (name: string): number =>
    Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(text)?.[1] ?? 0);
  const descriptors = fs.readdirSync(`/proc/${pid}/fd`).map((name) => `/proc/${pid}/fd/${name}`);
  return {
    processes: 1,
    // All processes share the pages of the program, so these are left out.
    memoryMib: (field('RssAnon') + field('RssShmem') + field('VmSwap')) / 1024,
    threads: field('Threads'),
    descriptors: descriptors.length,
    deletedMib: sum(descriptors.map((link) => unlessGone(() => deletedBytesOf(link)) ?? 0)) / MIB,
    cpuS: (readCpuMicroseconds(pid) ?? 0) / 1e6,
    writtenMib: field('write_bytes') / MIB,
  };
}

/** A deleted file takes disk space for as long as it is open. */
function deletedBytesOf(link: string): number {
  return fs.readlinkSync(link).endsWith(' (deleted)') ? fs.statSync(link).blocks * BLOCK_BYTES : 0;
}

function add(readings: Readings, subject: string, values: Readings): void {
  for (const [name, value] of Object.entries(values)) {
    const key = `${subject}.${name}`;
    readings[key] = (readings[key] ?? 0) + value;
  }
}
