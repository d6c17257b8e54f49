/** The part of a node's budget that its mount processes take. */

import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';

import { memoryShare } from './memory.ts';
import { SYSTEM_CLOCK } from './system.ts';

/** A WAL has 4 MiB at SQLite's automatic checkpoint, and few applications have more than three. */
const SCRATCH_BYTES_MAX = 16_777_216;

/** The memory that each process may use for scratch files, by its id. */
const mounts = new Map<number, number>();

/** Starts with shorter pauses are a series. A job that keeps mounting would never end it. */
const SERIES = { pauseMs: 5000, msMax: 60_000 };

let seriesBeganAt = -Infinity;
let latestMountAt = -Infinity;

/**
 * Returns how much of their scratch files the volumes of a new process may each keep in memory.
 * The process gets a quarter of what is left, so any number of them stays within the limit.
 */
export function scratchBytesFor(volumes: number): number {
  const taken = mounts.values().reduce((sum, bytes) => sum + bytes, 0);
  return Math.min(SCRATCH_BYTES_MAX, Math.floor((memoryShare('scratch') - taken) / 4 / volumes));
}

/** Counts a process until it exits. */
export function countMount(child: ChildProcess, scratchBytes: number): void {
  const { pid } = child;
  if (pid === undefined) return;
  mounts.set(pid, scratchBytes);
  const now = SYSTEM_CLOCK.now();
  if (now - latestMountAt >= SERIES.pauseMs) seriesBeganAt = now;
  latestMountAt = now;
  child.once('exit', () => mounts.delete(pid));
}

/** Whether processes are starting, as in a failover. */
export function areMountsStarting(): boolean {
  const now = SYSTEM_CLOCK.now();
  return now - latestMountAt < SERIES.pauseMs && now - seriesBeganAt < SERIES.msMax;
}

/** Measures all mount processes. They share the pages of the program with the node. */
export function mountBytes(): number {
  return mounts.keys().reduce((sum, pid) => sum + anonymousBytesOf(pid), 0);
}

/** Unlike others in /proc, this file takes no lock that the process may hold. */
function anonymousBytesOf(pid: number): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'latin1');
    return 1024 * Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0);
  } catch {
    // The process has ended.
    return 0;
  }
}
