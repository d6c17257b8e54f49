import { assert } from './assert.ts';

/**
 * Binary search: returns the highest integer in [low, high] for which `holds` is true, or `low` if
 * there is none. `holds` must be true up to some value and false after it.
 *
 * @example
 * lastWhere(0, 9, (at) => at * at <= 30); // 5
 */
export function lastWhere(low: number, high: number, holds: (at: number) => boolean): number {
  assert(low <= high, () => `The range from ${low} to ${high} is empty`);
  let from = low;
  let to = high;
  while (from < to) {
    const middle = from + Math.ceil((to - from) / 2);
    if (holds(middle)) from = middle;
    else to = middle - 1;
  }
  return from;
}
