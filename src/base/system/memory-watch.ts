/**
 * Keeps a process within its memory budget. V8 does not know the budget, so garbage is collected
 * here before it piles up. When memory is still short, callers take on less work.
 *
 * A process that embeds a node has other uses for its memory, so only `quorlite` commands watch.
 */

import { readFileSync } from 'node:fs';
import v8 from 'node:v8';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

import type { Logger } from '../pure/logger.ts';
import { problemsOf } from '../pure/problems/list.ts';
import { trimAllocator } from './allocator.ts';
import {
  collectBuffers,
  collectGarbage,
  collectYoungBuffers,
  countBuffersApart,
} from './garbage.ts';
import { MemoryReturn } from './memory-return.ts';
import { memoryBytes, memoryShare, nodeMemoryBytes, setMountsBytes } from './memory.ts';
import { areMountsStarting, mountBytes } from './mount-memory.ts';
import type { SystemTimer } from './real-time.ts';
import { SYSTEM_CLOCK } from './system.ts';

/**
 * With `short` memory, large requests take turns. With `exhausted` memory a node runs no request,
 * until worker threads have ended and idle databases have fallen asleep.
 */
export type Pressure = 'none' | 'short' | 'exhausted';

/** The parts of the budget at which those levels begin. The rest is for work that has begun. */
const SHORT_FROM = 0.45;
const EXHAUSTED_FROM = 0.75;

/** If that long a pause has not freed enough, a longer one would not either. */
const EXHAUSTED_MS_MAX = 45_000;

/**
 * Garbage is collected when a thread's buffers have grown by this part of the budget. While memory
 * is short, so it is when the whole process has.
 */
const GROWTH = 1 / 20;

/** Memory is measured again before it can be short, if it grows no faster than this. */
const GROWTH_BYTES_PER_MS = 8 * 1_048_576;
const SAMPLE_MS_MIN = 2;
/** While memory is exhausted, garbage is collected this often. */
const COLLECT_MS = 500;

/** Shared memory is released within these times, so that it takes about that part of them. */
const RELEASE_MS_MIN = 2000;
const RELEASE_MS_MAX = 20_000;
const RELEASE_TIME_PART = 1 / 200;

/** Followers and background work take memory without a request, which would check it. */
const CHECK_MS = 1000;

/** The interval of `MemoryReturn`, and between two measurements of the mounts. */
const RETURN_MS = 10_000;

const MOUNTS_PART_MAX = 1 / 2;

/** What a worker thread takes before it does any work. */
const THREAD_BYTES = 15 * 1_048_576;

/** The name under which worker threads learn that memory is watched. */
const INHERITED = 'quorlite:memory-watch';

/** The measurements and remedies of a `MemoryWatch`. */
export interface MemoryPort {
  /** What the mounts leave of the budget. */
  readonly budget: number;
  now(): number;
  /** The memory that the process cannot give back to the system without freeing it. */
  used(): number;
  /** The size of this thread's buffers, garbage included. */
  buffers(): number;
  collect(): void;
  /** Returns the allocator's free memory to the system. */
  trim(): void;
}

/** Measures memory as often as needed. */
export class MemoryWatch {
  readonly #port: MemoryPort;
  #pressure: Pressure = 'none';
  #used = 0;
  #sampleAt = -Infinity;
  #collectAt = -Infinity;
  #exhaustedAt: number | null = null;
  /** The least that was measured since the last collection. */
  #buffersMin = Infinity;
  #usedMin = Infinity;

  constructor(port: MemoryPort) {
    this.#port = port;
  }

  check(): Pressure {
    const port = this.#port;
    const now = port.now();
    if (now < this.#sampleAt) return this.#pressure;
    const growth = GROWTH * port.budget;
    const isPiledUp = port.buffers() > this.#buffersMin + growth;
    let used = port.used();
    const hasGrown = used > Math.max(this.#usedMin + growth, SHORT_FROM * port.budget);
    if (isPiledUp || hasGrown || (this.#pressure === 'exhausted' && now >= this.#collectAt)) {
      port.collect();
      if (port.used() > SHORT_FROM * port.budget) port.trim();
      used = port.used();
      [this.#collectAt, this.#buffersMin, this.#usedMin] = [now + COLLECT_MS, Infinity, used];
    }
    this.#buffersMin = Math.min(this.#buffersMin, port.buffers());
    this.#usedMin = Math.min(this.#usedMin, used);
    this.#used = used;
    const left = SHORT_FROM * port.budget - used;
    this.#sampleAt = now + Math.max(SAMPLE_MS_MIN, left / GROWTH_BYTES_PER_MS);
    this.#exhaustedAt = used > EXHAUSTED_FROM * port.budget ? (this.#exhaustedAt ?? now) : null;
    const isExhausted = this.#exhaustedAt !== null && now - this.#exhaustedAt < EXHAUSTED_MS_MAX;
    this.#pressure = isExhausted ? 'exhausted' : left < 0 ? 'short' : 'none';
    return this.#pressure;
  }

  /** Whether that many more bytes would leave memory unexhausted. */
  hasRoomFor(bytes: number): boolean {
    this.check();
    return this.#used + bytes <= EXHAUSTED_FROM * this.#port.budget;
  }
}

let watch = getEnvironmentData(INHERITED) === true ? new MemoryWatch(systemPort()) : null;
let release: SystemTimer | null = null;
let releaseDelayMs = RELEASE_MS_MIN;

/**
 * Makes `checkMemory` work, in this thread and in those that it starts, and returns the memory of
 * each burst. Set the budget first.
 */
export function watchMemory(logger: Logger): void {
  setEnvironmentData(INHERITED, true);
  countBuffersApart();
  const port = systemPort();
  watch = new MemoryWatch(port);
  const returns = new MemoryReturn({ ...port, collect: collectBuffers });
  let cpu = process.cpuUsage();
  SYSTEM_CLOCK.every(CHECK_MS, checkMemory).unref();
  SYSTEM_CLOCK.every(RETURN_MS, () => {
    const { user, system } = process.cpuUsage(cpu);
    // In a failover, the mounts need the cores even if this process is quiet.
    if (!areMountsStarting()) returns.onInterval((user + system) / 1000 / RETURN_MS);
    measureMounts(logger);
    cpu = process.cpuUsage();
  }).unref();
}

/**
 * Collects garbage if that is due, and returns the pressure. Each request and each access to a
 * `NodeDisk` calls it, so a transfer from or to a file need not.
 */
export function checkMemory(): Pressure {
  if (watch === null) return 'none';
  collectYoungBuffers();
  return watch.check();
}

/** Whether another worker thread fits, with all that its job may take. */
export function hasRoomForThread(): boolean {
  const bytes = THREAD_BYTES + memoryShare('workerHeap') + memoryShare('changedPages');
  return watch?.hasRoomFor(bytes) ?? true;
}

/**
 * Collects garbage soon, because this thread has dropped shared memory. That is freed only when all
 * threads that had it have collected, and V8 does not count it when it decides to do so.
 */
export function releaseSharedMemory(): void {
  if (watch === null) return;
  release ??= SYSTEM_CLOCK.after(releaseDelayMs, () => {
    const startMs = SYSTEM_CLOCK.now();
    collectGarbage('regular');
    const dueMs = (SYSTEM_CLOCK.now() - startMs) / RELEASE_TIME_PART;
    releaseDelayMs = Math.min(RELEASE_MS_MAX, Math.max(RELEASE_MS_MIN, dueMs));
    release = null;
  }).unref();
}

function measureMounts(logger: Logger): void {
  const bytesMax = MOUNTS_PART_MAX * memoryBytes();
  const mountsBytes = mountBytes();
  setMountsBytes(mountsBytes);
  const fields = { mountsBytes, budgetBytes: memoryBytes() };
  if (mountsBytes > bytesMax) problemsOf(logger).raise({ kind: 'mounts-memory', fields });
  else problemsOf(logger).clear({ kind: 'mounts-memory' });
}

function systemPort(): MemoryPort {
  return {
    get budget() {
      return nodeMemoryBytes();
    },
    now: () => SYSTEM_CLOCK.now(),
    used,
    buffers: () => v8.getHeapStatistics().external_memory,
    collect(): void {
      // The thorough flavor also discards compiled code, which would slow a transfer down.
      if (used() > EXHAUSTED_FROM * this.budget) collectGarbage('last-resort');
      else collectBuffers();
    },
    trim: trimAllocator,
  };
}

function used(): number {
  try {
    const [, resident = '', shared = ''] = readFileSync('/proc/self/statm', 'latin1').split(' ');
    return process.memoryUsage.rss() * (1 - Number(shared) / Number(resident));
  } catch {
    // This is not Linux, or no file can be opened. Count the pages of the program's file too.
    return process.memoryUsage.rss();
  }
}
