/**
 * Estimates how long a statement can run uninterrupted. SQLite calls the progress handler only at
 * jumps in its program, so everything between two jumps runs at once: for example a hundred
 * function calls in a CHECK, or all the work of a virtual table for one row.
 */

import type { Program } from '../engine/program.ts';

/** Functions that can be very slow on long values, as their running time can be quadratic. */
const SLOW_FUNCTIONS = new Set(
  (
    'instr replace trim ltrim rtrim unhex printf format json_patch ' +
    'median percentile percentile_cont percentile_disc'
  ).split(' '),
);
const SLOW_CALLS_MAX = 16;
const SLOW_BYTES_MAX = 1024;

/**
 * Limit on a statement's instruction count multiplied by its largest value size. Each instruction
 * may scan a whole value, at 3 to 5 ns per byte.
 */
const PASS_BYTES_MAX = 16_777_216;

/**
 * Matches FTS5 query plans that look up rows by rowid. Any other search can be slow for a single
 * row: an R-tree may scan all its entries, and `snippet` takes seconds on 4,000 matches in a text.
 */
const BY_ROWID = /^[=<>]+$/;

/** Returns the largest value size at which `program` can be interrupted in time, or 0 if none. */
export function harmlessBytes({ functions, length, searches }: Program): number {
  const slowCalls = functions.filter((name) => SLOW_FUNCTIONS.has(name)).length;
  if (slowCalls > SLOW_CALLS_MAX || !searches.every((plan) => BY_ROWID.test(plan))) return 0;
  return Math.min(slowCalls > 0 ? SLOW_BYTES_MAX : Infinity, Math.floor(PASS_BYTES_MAX / length));
}
