/** Types of the exports that define SQL functions. */

import type { Value } from '../command/command.ts';

/** Options common to all kinds of functions. */
export interface FunctionOptions {
  /**
   * Equal arguments always give equal results. Only such a function can be in an index or a
   * generated column. Default false.
   */
  readonly deterministic?: boolean;
  /** If true, views, triggers and other schema objects cannot use the function. Default false. */
  readonly directOnly?: boolean;
  /** Whether any number of arguments is accepted. By default it must match the parameter count. */
  readonly varargs?: boolean;
  /** With `bigint`, all INTEGER arguments are bigints. By default only those beyond 2^53 are. */
  readonly integers?: 'number' | 'bigint';
}

/** The return value of a function; `undefined` becomes NULL. */
export type FunctionResult = Value | boolean | undefined;

/** Returns one value per call. Exporting a plain function is the same, with default options. */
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
