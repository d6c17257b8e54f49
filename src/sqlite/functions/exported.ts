/** Types for user-defined SQL functions, which the user exports from a JavaScript module. */

import type { Value } from '../../base/pure/value.ts';

/** Options common to all kinds of functions. */
export interface FunctionOptions {
  /**
   * Set this if the function always returns the same result for the same arguments. Only such a
   * function can be used in an index or a generated column. Default false.
   */
  readonly deterministic?: boolean;
  /** If true, views, triggers and other schema objects cannot use the function. Default false. */
  readonly directOnly?: boolean;
  /**
   * If true, the function accepts any number of arguments. By default, SQL must pass one argument
   * for each parameter of the JavaScript function.
   */
  readonly varargs?: boolean;
  /**
   * How INTEGER arguments are passed. With `bigint`, they are always bigints. By default they are
   * numbers, and only values beyond 2^53 are bigints.
   */
  readonly integers?: 'number' | 'bigint';
}

/** The return value of a function; `undefined` becomes NULL. */
export type FunctionResult = Value | boolean | undefined;

/**
 * An SQL function that returns one value per call. A plain exported JavaScript function is treated
 * as a scalar function with default options.
 */
export interface ScalarFunction extends FunctionOptions {
  call(...values: Value[]): FunctionResult;
}

/** Computes one value from a group of rows. */
export interface AggregateFunction<State = unknown> extends FunctionOptions {
  /** The initial state of each group, or a function that creates it. Default null. */
  readonly start?: State | (() => State);
  /** Adds one row. Returns the next state, or changes `state` in place. */
  step(state: State, ...values: Value[]): State | void;
  /** Removes the oldest row from the window. Required for use with OVER. */
  inverse?(state: State, ...values: Value[]): State | void;
  /** Computes the result from the state. Default: the state itself. */
  result?(state: State): FunctionResult;
}
