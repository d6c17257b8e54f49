import { PerformanceObserver } from 'node:perf_hooks';
import v8 from 'node:v8';

/** At this size, garbage collection runs a few times per second under load and takes a few ms. */
const BYTES_MAX = 16 * 1024 * 1024;

/**
 * Stops V8's new space (the young generation) from growing once it reaches `BYTES_MAX`. Otherwise
 * it grows to 128 MiB, because requests in progress survive each collection.
 */
export function limitNewSpace(): void {
  const observer = new PerformanceObserver(() => {
    const space = v8.getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
    if (space === undefined || space.space_size < BYTES_MAX) return;
    // V8 reads this option whenever it is about to grow the space.
    v8.setFlagsFromString('--semi-space-growth-factor=1');
    observer.disconnect();
  });
  observer.observe({ entryTypes: ['gc'] });
}
