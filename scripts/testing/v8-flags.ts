/** Options of V8 that save CPU time in processes that run many tests. */

import { BUFFERS_APART_FLAGS } from '../../src/base/system/garbage.ts';

/**
 * Each instance of SQLite has 8 MiB outside the heap. Without these flags, V8 marks the whole
 * heap after every few instances.
 */
const FEWER_COLLECTIONS = BUFFERS_APART_FLAGS;

/** Most code is hot only for one test, which ends before the optimized version pays off. */
const LATER_OPTIMIZING = [
  '--invocation-count-for-turbofan=30000',
  '--wasm-tiering-budget=200000000',
];

/** A large young generation is seldom collected. The old one may only double, to save memory. */
const HEAP_SIZES = ['--min-semi-space-size=64', '--heap-growing-percent=100'];

/** Each core has a process of tests already, so more threads only add work. */
const ONE_COLLECTOR = ['--single-threaded-gc'];

/** For unit tests and simulations. Integration tests keep the settings that users have. */
export const V8_FLAGS: readonly string[] = [
  ...FEWER_COLLECTIONS,
  ...LATER_OPTIMIZING,
  ...HEAP_SIZES,
  ...ONE_COLLECTOR,
];
