/** The limits of a connection; see https://www.sqlite.org/c3ref/limit.html. */

import { type Given, integer, isInt32, mustBe, object, option } from './arguments.ts';
import { invalidType, outOfRange } from './errors.ts';
import type { State } from './state.ts';
import type { DatabaseLimits } from './types.ts';

/** In the order of SQLite's codes, from 0. */
const NAMES: readonly (keyof DatabaseLimits)[] = [
  'length',
  'sqlLength',
  'column',
  'exprDepth',
  'compoundSelect',
  'vdbeOp',
  'functionArg',
  'attach',
  'likePatternLength',
  'variableNumber',
  'triggerDepth',
];

/** SQLite lowers this to the most that it was compiled for. */
const HIGHEST = 2 ** 31 - 1;

/** Returns what the option `limits` sets, by code. */
export function limitsIn(options: Given): ReadonlyMap<number, number> {
  const given = option(options, 'limits', object) ?? {};
  const limits = new Map<number, number>();
  for (const [code, name] of NAMES.entries()) {
    const argument = `options.limits.${name}`;
    const value = given[name];
    if (value === undefined) continue;
    const limit = integer(value, argument);
    if (limit < 0) throw outOfRange(mustBe(argument, 'non-negative').message);
    limits.set(code, limit);
  }
  return limits;
}

/** Returns an object whose properties read and set the limits. `stateNow` throws if closed. */
export function limitsOf(stateNow: () => State): DatabaseLimits {
  const limits = {};
  for (const [code, name] of NAMES.entries()) {
    const get = (): number => {
      const { link } = stateNow();
      return link.call(() => link.connection.setLimit(code, -1));
    };
    const set = (value: unknown): void => {
      const state = stateNow();
      const { link } = state;
      state.requireUsable();
      link.call(() => link.connection.setLimit(code, limitOf(value)));
    };
    Object.defineProperty(limits, name, { get, set, enumerable: true });
  }
  return limits as DatabaseLimits;
}

function limitOf(value: unknown): number {
  if (value === Infinity) return HIGHEST;
  if (!isInt32(value)) throw invalidType('Limit value must be a non-negative integer or Infinity.');
  if (value < 0) throw outOfRange('Limit value must be non-negative.');
  return value;
}
