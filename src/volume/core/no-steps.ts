/**
 * Most calls neither send nor ask anything, and a generator would be a large part of their cost.
 * So a function on their path does its work at once, and begins a generator only for a message or a
 * question. Otherwise it returns steps from here. Its caller must run the result before all else.
 */

import type { Steps } from './protocol.ts';

/** The steps of work that is done, and has no result. */
export const NO_STEPS: Steps = finished(undefined);

/** Returns steps that end at once with `value`. They can be run any number of times. */
export function finished<T>(value: T): Steps<T> {
  const result = { done: true, value } as const;
  return Object.assign(endWith(value), { next: () => result });
}

function* endWith<T>(value: T): Steps<T> {
  yield* [];
  return value;
}
