/** What the processes of a cluster use for a piece of work, as Linux counts it. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { readCpuMicroseconds } from '../cpu.ts';

/** What `count-bytes.ts` counts, in the order of its file. */
export const COUNTED = ['hashed', 'packed', 'copied'] as const;

/** Sums over all nodes. Bytes are those of files and of sockets. */
export interface Usage extends Readonly<Record<(typeof COUNTED)[number], number>> {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly readBytes: number;
  readonly writtenBytes: number;
  /** The most that one node had, without the pages of files. */
  readonly memoryBytes: number;
}

/** The nodes are at rest when they use no more than this in `REST_MS`. */
const REST_CPU_SECONDS = 0.011;
const REST_MS = 300;
/** A node with a profiler never rests. */
const REST_MS_MAX = 30_000;
const SAMPLE_MS = 50;

/** Measures `work`. What the nodes do until they are at rest counts too, except in `seconds`. */
export async function usageOf(
  pids: () => readonly number[],
  work: () => Promise<unknown>,
): Promise<Usage> {
  const before = countersOf(pids());
  let memoryBytes = 0;
  using _sampler = setInterval(() => {
    const sizes = pids().map((pid) => 1024 * fieldOf(`/proc/${pid}/status`, 'RssAnon'));
    memoryBytes = Math.max(memoryBytes, ...sizes);
  }, SAMPLE_MS);
  const startMs = performance.now();
  await work();
  const seconds = (performance.now() - startMs) / 1000;
  await untilAtRest(pids());
  const after = countersOf(pids());
  return {
    seconds,
    cpuSeconds: after.cpuSeconds - before.cpuSeconds,
    readBytes: after.readBytes - before.readBytes,
    writtenBytes: after.writtenBytes - before.writtenBytes,
    hashed: after.hashed - before.hashed,
    packed: after.packed - before.packed,
    copied: after.copied - before.copied,
    memoryBytes,
  };
}

/** Waits until the processes have finished their work in the background. */
export async function untilAtRest(pids: readonly number[]): Promise<void> {
  for (let waitedMs = 0; waitedMs < REST_MS_MAX; waitedMs += REST_MS) {
    const before = countersOf(pids).cpuSeconds;
    await pause(REST_MS);
    if (countersOf(pids).cpuSeconds - before <= REST_CPU_SECONDS) return;
  }
}

/** Returns the disk space of a directory. A file with several names counts once. */
export function diskBytesOf(directory: string): number {
  const bytesByInode = new Map<number, number>();
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    const stats = statSync(path.join(directory, name), { throwIfNoEntry: false });
    if (stats !== undefined) bytesByInode.set(stats.ino, 512 * stats.blocks);
  }
  return bytesByInode.values().reduce((sum, bytes) => sum + bytes, 0);
}

/** Returns the file of a process that has loaded `count-bytes.ts`. */
export function countsFileOf(pid: number): string {
  return `${process.env['BENCH_COUNTS']}/counts-${pid}`;
}

function countersOf(pids: readonly number[]): Omit<Usage, 'seconds' | 'memoryBytes'> {
  const sum = { cpuSeconds: 0, readBytes: 0, writtenBytes: 0, hashed: 0, packed: 0, copied: 0 };
  for (const pid of pids) {
    const microseconds = readCpuMicroseconds(pid);
    if (microseconds === null) throw new Error(`Cannot measure process ${pid}: it has exited`);
    sum.cpuSeconds += microseconds / 1e6;
    sum.readBytes += fieldOf(`/proc/${pid}/io`, 'rchar');
    sum.writtenBytes += fieldOf(`/proc/${pid}/io`, 'wchar');
    if (!existsSync(countsFileOf(pid))) continue;
    const counts = readFileSync(countsFileOf(pid));
    for (const [at, kind] of COUNTED.entries()) sum[kind] += Number(counts.readBigInt64LE(8 * at));
  }
  return sum;
}

function fieldOf(file: string, name: string): number {
  return Number(new RegExp(`${name}:\\s+(\\d+)`).exec(readFileSync(file, 'latin1'))?.[1]);
}
