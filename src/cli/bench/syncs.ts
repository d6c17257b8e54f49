import { randomUUID } from 'node:crypto';
import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import path from 'node:path';

import { Histogram } from './histogram.ts';

const SYNCS_MAX = 300;
const MEASURE_MS_MAX = 2000;
const APPEND_BYTES = 300;

/**
 * Measures how long it takes to append a few bytes to a temporary file and sync them to disk.
 * Blocks the thread while it measures.
 */
export function measureSyncs(directory: string): Histogram {
  const file = path.join(directory, `sync-probe-${randomUUID()}`);
  const latencies = new Histogram();
  const bytes = Buffer.alloc(APPEND_BYTES, 1);
  const endMs = performance.now() + MEASURE_MS_MAX;
  const descriptor = openSync(file, 'wx');
  try {
    do {
      const startedMs = performance.now();
      writeSync(descriptor, bytes);
      fdatasyncSync(descriptor);
      latencies.record(performance.now() - startedMs);
    } while (latencies.count < SYNCS_MAX && performance.now() < endMs);
  } finally {
    closeSync(descriptor);
    rmSync(file, { force: true });
  }
  return latencies;
}
