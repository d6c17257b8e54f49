import v8 from 'node:v8';
import { runInNewContext } from 'node:vm';

import { SYSTEM_CLOCK } from './system.ts';

/** Collecting the young generation takes a fraction of the time of transferring this much. */
const YOUNG_BUFFERS_BYTES_MAX = 4_194_304;

/** Measuring the buffers takes a few microseconds, so it is done at most this often. */
const MEASURE_MS = 2;

/** While the buffers hardly change, as with small requests, the pauses grow to this length. */
const MEASURE_MS_MAX = 16;
const STEADY_BYTES = YOUNG_BUFFERS_BYTES_MAX / 32;

/** The flags of `countBuffersApart`. A V8 that lacks the flag would print an error. */
export const BUFFERS_APART_FLAGS: readonly string[] = /^(?:13\.6|14\.6)\./.test(process.versions.v8)
  ? ['--external-memory-accounted-in-global-limit']
  : [];

let gc: ((options: object) => void) | null = null;
let measureAt = -Infinity;
let pauseMs = MEASURE_MS;
let measuredBytes = 0;
/** The least size of this thread's buffers since `collectYoungBuffers` last collected. */
let buffersBytesMin = Infinity;

/**
 * Collects the young generation if this thread's buffers have grown by a few megabytes. A transfer
 * makes too few other objects for V8 to do that, so V8 would collect the whole heap again and
 * again. V8 counts the bytes. Call this wherever a thread reads or writes.
 */
export function collectYoungBuffers(): void {
  const now = SYSTEM_CLOCK.now();
  if (now < measureAt) return;
  const bytes = v8.getHeapStatistics().external_memory;
  const isSteady = Math.abs(bytes - measuredBytes) < STEADY_BYTES;
  measuredBytes = bytes;
  pauseMs = isSteady ? Math.min(2 * pauseMs, MEASURE_MS_MAX) : MEASURE_MS;
  measureAt = now + pauseMs;
  buffersBytesMin = Math.min(buffersBytesMin, bytes);
  if (bytes < buffersBytesMin + YOUNG_BUFFERS_BYTES_MAX) return;
  collectGarbage('minor');
  // The dead buffers are freed in the background, so a later measurement finds the new minimum.
  buffersBytesMin = bytes;
}

/**
 * Gives the buffers of all threads a limit of their own. V8 otherwise counts them against the
 * limit of the small heap, and collects that after every few large writes. The process must then
 * itself collect the buffers that die in the old generation.
 */
export function countBuffersApart(): void {
  for (const flag of BUFFERS_APART_FLAGS) v8.setFlagsFromString(flag);
}

/** Collects this thread's garbage now. `last-resort` also returns empty pages to the system. */
export function collectGarbage(flavor: 'minor' | 'regular' | 'last-resort'): void {
  if (gc === null) {
    // Only a context that is created after the flag was set has the function.
    v8.setFlagsFromString('--expose-gc');
    gc = runInNewContext('gc') as (options: object) => void;
  }
  gc(flavor === 'minor' ? { type: 'minor' } : { type: 'major', execution: 'sync', flavor });
}

/** Collects all generations, and waits until the dead buffers are freed. */
export function collectBuffers(): void {
  collectGarbage('regular');
  // Buffers are freed in the background, and the next collection waits for that.
  collectGarbage('minor');
}
