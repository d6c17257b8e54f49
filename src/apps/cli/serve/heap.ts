import { PerformanceObserver } from 'node:perf_hooks';
import v8 from 'node:v8';

/**
 * The size limit for V8's young generation. At this size, a busy node collects garbage a few times
 * per second, for a few milliseconds each time.
 */
const BYTES_MAX = 16 * 1024 * 1024;

/**
 * Stops V8's new space (the young generation) from growing while it has `BYTES_MAX`. V8 enlarges
 * this space when many objects survive a garbage collection, as the objects of pending requests do.
 * Without the limit, the space would grow to 128 MiB on a busy node. V8 shrinks it in a quiet time
 * and under memory pressure, so it must be able to grow again.
 */
export function limitNewSpace(): void {
  let wasFull = false;
  const observer = new PerformanceObserver(() => {
    const space = v8.getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
    const isFull = space !== undefined && space.space_size >= BYTES_MAX;
    if (isFull === wasFull) return;
    wasFull = isFull;
    // Setting this flag at run time works, because V8 reads it each time it grows the space.
    v8.setFlagsFromString(`--semi-space-growth-factor=${isFull ? 1 : 2}`);
  });
  observer.observe({ entryTypes: ['gc'] });
}

/** Lets V8's old generation double between two collections. By default it grows up to fourfold. */
export function limitOldSpace(): void {
  v8.setFlagsFromString('--heap-growing-percent=100');
}
