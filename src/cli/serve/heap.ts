import { PerformanceObserver } from 'node:perf_hooks';
import v8 from 'node:v8';

import { checkMemory } from '../../base/system/memory-watch.ts';

/**
 * The size limit for V8's young generation. At this size, a busy node collects garbage a few times
 * per second, for a few milliseconds each time.
 */
const BYTES_MAX = 16 * 1024 * 1024;

/** A node is busy if it collects garbage this often within `BUSY_MS`. */
const BUSY_COLLECTIONS = 8;
const BUSY_MS = 1000;

const FILLER_BYTES = 65_536;

/**
 * Keeps V8's new space (the young generation) within `BYTES_MAX`. V8 enlarges this space when many
 * objects survive a garbage collection, as the objects of pending requests do, up to 128 MiB.
 *
 * Its maximum cannot be set in a running process, and nothing can watch it during long synchronous
 * work. So V8 may only shrink it, which it does in a quiet time. It grows here, on a busy node.
 */
export function limitNewSpace(): void {
  let recent: number[] = [];
  setGrowthFactor(1);
  const observer = new PerformanceObserver((list) => {
    const times = list.getEntries().map(({ startTime }) => startTime);
    const since = performance.now() - BUSY_MS;
    recent = [...recent, ...times].filter((time) => time > since);
    if (recent.length < BUSY_COLLECTIONS) return;
    recent = [];
    if (canGrow() && checkMemory() === 'none') growNewSpace();
  });
  observer.observe({ entryTypes: ['gc'] });
}

/** Lets V8's old generation double between two collections. By default it grows up to fourfold. */
export function limitOldSpace(): void {
  v8.setFlagsFromString('--heap-growing-percent=100');
}

/**
 * Makes V8 allocate all objects in the young generation. If a burst of requests outlives one
 * collection, V8 otherwise allocates the objects of all later requests in the old generation. Each
 * of those keeps its statements alive after the answer, so young collections take twice as long.
 */
export function disablePretenuring(): void {
  v8.setFlagsFromString('--no-allocation-site-pretenuring');
}

/** Makes objects that survive, until V8 has enlarged the space. */
function growNewSpace(): void {
  const filler = Buffer.alloc(FILLER_BYTES);
  const survivors: string[] = [];
  setGrowthFactor(2);
  while (canGrow() && survivors.length * FILLER_BYTES < BYTES_MAX)
    survivors.push(filler.toString('latin1'));
  setGrowthFactor(1);
}

/** The space has two halves, of which one may be unmapped. So this measures the half in use. */
function canGrow(): boolean {
  const space = v8.getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
  if (space === undefined) return false;
  const bytes = 2 * (space.space_used_size + space.space_available_size);
  return 2 * bytes <= BYTES_MAX;
}

/** Setting this flag at run time works, because V8 reads it each time it grows the space. */
function setGrowthFactor(factor: number): void {
  v8.setFlagsFromString(`--semi-space-growth-factor=${factor}`);
}
